using Ccr.Artemis.Groups.Support;
using Ccr.Artemis.Processes.Support;

namespace Ccr.Artemis.Processes;

/// <summary>The kernel's random bytes never repeat, although the vDSO keeps a key in the program's memory.</summary>
[Trait("Category", "Long")]
public sealed class RandomBytesTests
{
    private const string Setup = """
        def draw(): return os.urandom(16).hex()
        def in_child():
            out, into = os.pipe()
            if not os.fork(): os.write(into, draw().encode()); os._exit(0)
            os.wait(); return os.read(out, 32).decode()
        def has(name, text):
            with open("/proc/self/" + name) as file: return text in file.read()
        draw()
        """;

    public RandomBytesTests() => Kernel.Require(6, 11);

    [Theory]
    [InlineData(null, false)]
    [InlineData(null, true)]
    [InlineData(Release.Fifth, false)]
    [InlineData(Release.Fifth, true)]
    public async Task Bytes_differ_after_restarts_and_forks_on_glibc_2_41(string? release, bool hasParent)
    {
        string? jacket = release is null ? null : (await Release.OfAsync(release)).Jacket;
        await using Scripted script = new() { HasNewGlibc = true };
        await script.StartAsync(Setup, hasParent, jacket: jacket);
        Assert.Equal("True", await script.AskAsync("has('smaps', ' dp')"));
        List<string> drawn = [];
        async Task DrawAsync() =>
            drawn.AddRange((await script.AskAsync("' '.join([draw(), in_child(), in_child()])")).Split(' '));

        for (int life = 0; life < 2; life++)
        {
            await script.Program.TakeAsync();
            await DrawAsync();
            await script.Program.KillAsync();
            await script.Program.RestartAsync();
            await DrawAsync();
        }

        Assert.Equal(12, drawn.Distinct().Count());
        Assert.Equal($"{release is null}", await script.AskAsync("has('maps', '[vdso]')"));
    }

    [Fact]
    public async Task With_the_jacket_of_0_4_0_only_a_program_with_such_a_key_loses_its_vDSO()
    {
        await using Scripted script = new();
        await script.StartAsync(Setup, jacket: (await Release.OfAsync(Release.Fifth)).Jacket);
        string hasKey = await script.AskAsync("has('smaps', ' dp')");

        await script.RestartFromNowAsync();

        Assert.Equal(hasKey, await script.AskAsync("not has('maps', '[vdso]')"));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("moved")]
    public async Task A_thread_that_resumes_inside_getrandom_does_not_use_its_zeroed_key(string? jacket)
    {
        await using Scripted script = new();
        await script.StartAsync($$"""
            import threading
            library = ctypes.CDLL("{{AppContext.BaseDirectory}}programs/reseeding.so")
            def value(name): return ctypes.c_long.in_dll(library, name).value
            def predictable():
                goal = value("draws") + 500_000
                while value("draws") < goal: os.sched_yield()
                return value("predictable")
            for _ in range(4): threading.Thread(target=library.draw_forever).start()
            predictable()
            """, jacket: jacket);
        for (int life = 0; life < 2; life++)
        {
            await script.RestartFromNowAsync();
            Assert.Equal("0", await script.AskAsync("predictable()"));
        }
    }
}
