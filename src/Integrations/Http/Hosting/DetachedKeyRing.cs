using System.Xml.Linq;
using Ccr.Client.Ambient;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.DependencyInjection;

namespace Ccr.Http.Hosting;

/// <summary>
/// Reads and stores the keys of Data Protection outside any transaction. The ring creates a key in the flow of some
/// request, and would keep using that key after a rollback.
/// </summary>
internal class DetachedKeyRing(IXmlRepository keys) : IXmlRepository
{
    public static void AddTo(IServiceCollection services) => services.PostConfigure<KeyManagementOptions>(
        static options => options.XmlRepository = options.XmlRepository switch
        {
            null or FileSystemXmlRepository => options.XmlRepository,
            IDeletableXmlRepository deletable => new Deletable(deletable),
            IXmlRepository keys => new DetachedKeyRing(keys),
        });

    public IReadOnlyCollection<XElement> GetAllElements() => Detached.Run(keys.GetAllElements);

    public void StoreElement(XElement element, string friendlyName) => Detached.Run(() =>
    {
        keys.StoreElement(element, friendlyName);
        return true;
    });

    private sealed class Deletable(IDeletableXmlRepository deletable)
        : DetachedKeyRing(deletable), IDeletableXmlRepository
    {
        public bool DeleteElements(Action<IReadOnlyCollection<IDeletableElement>> chooseElements) =>
            Detached.Run(() => deletable.DeleteElements(chooseElements));
    }
}
