using System.Text;

namespace Ccr.Artemis.Tests;

/// <summary>A property that is not public drops out of JSON without an error.</summary>
public sealed class GroupSettingsTests
{
    private const string StoredByRelease6 = """
        {
          "Keep": 3,
          "SpaceLimitOctets": 0,
          "EveryMs": 500,
          "ChainMax": 16,
          "Node": "/var/lib/ccr/tokyo",
          "Files": [
            "/srv/shop"
          ],
          "Backup": null,
          "Doors": [
            {
              "LeadsIn": true,
              "Host": "10.0.0.9",
              "Port": 80,
              "InnerPort": 8080
            }
          ],
          "Address": null,
          "Witness": null,
          "AloneAfterMs": 0,
          "Listen": null,
          "ListenHost": null,
          "Home": null,
          "PartHost": 0,
          "PartTag": 0
        }
        """;

    [Fact]
    public void The_file_of_a_release_is_written_again_as_it_was() => Assert.Equal(
        StoredByRelease6,
        Encoding.UTF8.GetString(GroupSettings.Of(Encoding.UTF8.GetBytes(StoredByRelease6)).ToBytes()));
}
