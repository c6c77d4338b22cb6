using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;
using Ccr.Demo;
using Ccr.TestSupport;
using static Ccr.Artemis.Groups.Support.OrdinaryUser;

namespace Ccr.Artemis.Groups;

/// <summary>
/// Debian's servers under the load of their own clients, with ccrctl itself, as a user without any capability: killed
/// again and again, they have served each request once.
/// </summary>
[Needs("nginx redis-server postgres")]
[Trait("Category", "Long")]
public sealed class ServersTests
{
    [Theory]
    [InlineData("nginx")]
    [InlineData("redis")]
    [InlineData("postgres")]
    public async Task No_request_is_lost_or_served_twice(string server)
    {
        using Work work = new();
        NamedFiles.SetRights(work.Folder, 0x1FF);
        GroupFolder group = new(work.Folder, "p");
        string command = Rounds.CommandOf($"{server} {KeptPort.Take()}");
        Task<int> serving = CcrctlAsync(work, "run --group p", $"-- {command}");
        try
        {
            Random random = TestSeed.Random(server.Length);
            for (int kill = 0; kill < Rounds.Kills; kill++)
            {
                // Periodic checkpoints come later: one would keep a group that has lost some of its members.
                bool isOneByOne = kill < Rounds.Kills / 2;
                await Rounds.GoOnAsync(work);
                if (kill <= Rounds.Kills / 2)
                {
                    Assert.True(await CcrctlAsync(work, "checkpoint p", ">> output.again 2>&1") == 0, work.Said());
                }

                await (isOneByOne ? Rounds.KillOneByOneAsync(group, random) : Rounds.KillAtOnceAsync(group, random));
                await serving.WaitAsync(TimeSpan.FromSeconds(60));
                long last = Newest(group);
                string every = isOneByOne ? "" : "--every 500ms";
                serving = CcrctlAsync(work, $"restart p {every}", ">> output.again 2>&1");
                await Until.TrueAsync(
                    () => serving.IsCompleted || (isOneByOne ? group.Member > 0 : Newest(group) > last),
                    "it runs", 120_000);
                Assert.False(serving.IsCompleted, work.Said());
            }

            await Rounds.EndWellAsync(work, () => serving.WaitAsync(TimeSpan.FromSeconds(120)));
        }
        finally
        {
            await KillAsync(group, serving);
        }
    }

    private static long Newest(GroupFolder group) => GroupReport.Read(group).Checkpoints.Single(c => c.IsNext).Number;
}
