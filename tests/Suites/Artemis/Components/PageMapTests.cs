namespace Ccr.Artemis.Tests;

public sealed class PageMapTests
{
    private const ulong Page = JacketProtocol.PageBytes;

    [Fact]
    [Trait("Category", "Integration")]
    public void Whatever_is_set_and_removed_it_holds_what_a_dictionary_would()
    {
        for (int seed = 0; seed < 300; seed++)
        {
            Random random = new(seed);
            PageMap map = new();
            SortedDictionary<ulong, PageEntry> model = [];
            int addresses = random.Next(1, 400);
            for (int step = 0; step < 30; step++)
            {
                if (random.Next(3) == 0)
                {
                    ulong start = Page * (ulong)random.Next(addresses);
                    ulong end = start + (Page * (ulong)random.Next(1, addresses));
                    map.Remove(start, end);
                    model.Keys.Where(a => a >= start && a < end).ToList().ForEach(a => model.Remove(a));
                }
                else
                {
                    PageEntry[] lines = [.. Enumerable.Range(0, random.Next(addresses))
                        .Select(_ => random.Next(addresses)).Distinct().Select(a => Line(a, random.Next()))];
                    if (random.Next(2) == 0)
                    {
                        Array.Sort(lines, (x, y) => x.Address.CompareTo(y.Address));
                    }

                    map.Set(lines);
                    lines.ToList().ForEach(line => model[line.Address] = line);
                }

                int asked = random.Next(addresses);
                Assert.Equal(model.TryGetValue(Page * (ulong)asked, out PageEntry wanted),
                    map.TryGetValue(Page * (ulong)asked, out PageEntry found));
                Assert.Equal(wanted, found);
                if (random.Next(4) == 0)
                {
                    Assert.Equal(model.Values, map.InOrder().ToArray());
                }
            }

            Assert.Equal(model.Values, map.InOrder().ToArray());
        }
    }

    [Fact]
    public void A_table_in_order_is_not_copied()
    {
        PageEntry[] lines = [Line(1, 1), Line(2, 2), Line(4, 3)];
        PageMap map = new();
        map.Set(lines);
        Assert.True(map.InOrder().Span == lines.AsSpan());
    }

    private static PageEntry Line(int page, int offset) =>
        new(Page * (ulong)page, (UInt128)offset << 70, new PagePlace(1, offset));
}
