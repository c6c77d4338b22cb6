using System.Text;
using Ccr.CcrManager;
using Ccr.LocationServer;
using Ccr.Resources.Files;
using Ccr.Services.Hosting;
using Microsoft.Extensions.Configuration;

namespace Ccr.Snippets;

/// <summary>The manual's settings are those that the services take, and all of these.</summary>
public sealed class SettingsTests
{
    private static readonly (string Section, Type Options)[] Services =
    [
        ("Manager", typeof(CcrManagerOptions)),
        ("Location", typeof(LocationOptions)),
        ("Files", typeof(FileServerOptions)),
    ];

    [Fact]
    public void The_services_take_every_piece_of_configuration()
    {
        Piece[] pieces = [.. ManualPage.All.SelectMany(ManualPage.PiecesOf).Where(p => p.Language == "json")];
        Assert.NotEmpty(pieces);
        Assert.All(pieces, piece =>
        {
            string text = string.Join('\n', piece.Lines);
            string json = text.StartsWith('{') ? text : $"{{ {text} }}";
            IConfiguration settings = new ConfigurationBuilder()
                .AddJsonStream(new MemoryStream(Encoding.UTF8.GetBytes(json))).Build();
            foreach ((string section, Type options) in Services)
            {
                ServiceSettings.Check(settings, section, options);
            }
        });
    }

    [Fact]
    public void Every_setting_stands_in_the_page()
    {
        string page = ManualPage.Read("docs/reference/settings.md");
        Assert.All(
            Services.SelectMany(service => ServiceSettings.NamesOf(service.Options)),
            argument => Assert.Contains($"`{argument.Split(' ')[0][2..]}", page, StringComparison.OrdinalIgnoreCase));
    }
}
