using System.Reflection;
using Ccr.Client;
using Ccr.Client.Settings;

namespace Ccr;

/// <summary>The package Ccr.Http, which the package Ccr includes and Ccr.Runtime does not.</summary>
internal static class OptionalHttp
{
    /// <summary>The package's entry point. Null in a program without that package.</summary>
    public static IHttpSupport? Support { get; } =
        (IHttpSupport?)(ServiceNames.HttpSupport.In(ServiceNames.HttpSupport.LoadType()) as ConstructorInfo)
            ?.Invoke(null);
}
