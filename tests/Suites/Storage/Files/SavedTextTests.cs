using System.Text;
using Ccr.Client;
using Ccr.Resources.Files;
using Ccr.Resources.Files.Tests.Support;

namespace Ccr.Storage.Tests.Files;

/// <summary>Text that is read and written back keeps every character, or is refused.</summary>
public sealed class SavedTextTests
{
    private const string Tokyo = "tokyo.files";

    [Fact]
    public async Task Text_is_decoded_by_its_mark_and_invalid_bytes_are_refused()
    {
        await using FileNode node = await FileNode.StartAsync("tokyo");
        await using CcrClient client = await node.ConnectAsync();
        await using CcrFiles files = new();
        await using AtomicAction action = await client.TransOpenAsync([Tokyo]);

        string[] invalid =
        [
            "4DFC6C6C6572", // Windows-1252
            "4DC3", // cut within a character
            "EFBBBF4DFC6C", "FFFE00D84100", "FFFE41", "FEFFD8000041", "FFFE000000001100", "0000FEFF00110000",
        ];
        foreach (string hex in invalid)
        {
            await files.ReplaceAsync(action, Tokyo, "list.csv", Convert.FromHexString(hex));
            InvalidDataException refused =
                await Assert.ThrowsAsync<InvalidDataException>(() => files.ReadTextAsync(action, Tokyo, "list.csv"));
            Assert.Contains("'list.csv'", refused.Message, StringComparison.Ordinal);
        }

        foreach (string name in (string[])["utf-8", "utf-16", "utf-16BE", "utf-32", "utf-32BE"])
        {
            await files.ReplaceAsync(action, Tokyo, "list.csv", Encoding.GetEncoding(name).GetBytes("\uFEFFMüller\0"));
            Assert.Equal("Müller\0", await files.ReadTextAsync(action, Tokyo, "list.csv"));
        }
    }
}
