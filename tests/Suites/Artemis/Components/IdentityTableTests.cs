namespace Ccr.Artemis.Tests;

/// <summary>Machines from one disk image give the same few numbers to different files.</summary>
public sealed class IdentityTableTests
{
    [Fact]
    public void Restored_files_keep_their_numbers_through_many_moves_and_no_two_files_share_any()
    {
        Random random = TestSeed.Random(1);
        FileIdentity[] disks =
            [.. Enumerable.Range(0, 24).Select(i => new FileIdentity(new((ulong)i % 4, (ulong)i / 4), 0, 0))];
        IdentityTable table = new();
        for (int move = 0; move < 500; move++)
        {
            random.Shuffle(disks);
            FileIdentity[] known = [.. disks.Take(random.Next(12)).Select(table.Shown)];
            random.Shuffle(disks);
            table = new IdentityTable();
            foreach ((FileIdentity real, FileIdentity shown) in disks.Zip(known))
            {
                table.Add(real, shown, isInPlace: random.Next(2) == 0);
            }

            table.ResolveCollisions();

            Assert.Equal(known, disks.Take(known.Length).Select(table.Shown));
            Assert.Distinct(disks.Select(table.Shown));
        }
    }
}
