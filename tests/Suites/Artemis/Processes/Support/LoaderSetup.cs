namespace Ccr.Artemis.Processes.Support;

/// <summary>What makes the loader put libraries at other addresses.</summary>
public enum LoaderSetup
{
    /// <summary>As on this machine.</summary>
    Usual,

    /// <summary>Packages were installed: /etc/ld.so.cache is larger.</summary>
    LargerCache,

    /// <summary>There is no /etc/ld.so.cache.</summary>
    NoCache,

    /// <summary>/etc/ld.so.preload names a library that replaces a function of the C library.</summary>
    SystemPreload,

    /// <summary>The kernel maps from low addresses upwards (setarch -L).</summary>
    LegacyLayout,

    /// <summary>Everything lies a few pages lower, as under a kernel with a larger vDSO.</summary>
    SlightlyLower,

    /// <summary>A soft stack limit of 1 GiB: everything lies far lower.</summary>
    HighStackLimit,

    /// <summary>A hard stack limit of 4 MiB, which cannot be raised.</summary>
    LowStackLimit,
}

/// <summary>Runs commands with a <see cref="LoaderSetup"/>. The machine's own /etc is never changed.</summary>
internal static class LoaderSetups
{
    private const int CacheGrowth = 64 << 10;
    private static readonly string[] EtcFiles = ["ld.so.cache", "passwd", "group", "hosts"];

    /// <summary>The words to put before a command. It gets a mount namespace with an /etc of its own.</summary>
    /// <param name="setup">What the loader finds.</param>
    /// <param name="scratch">A directory that the caller removes.</param>
    /// <param name="first">A shell command that runs first, in the namespace.</param>
    internal static string[] Wrapper(this LoaderSetup setup, string scratch, string first = "true")
    {
        string etc = MakeEtc(setup, Path.Combine(scratch, $"etc-{Guid.NewGuid():N}"));
        string last = setup switch
        {
            LoaderSetup.LegacyLayout => "exec setarch -L",
            LoaderSetup.SlightlyLower => "ulimit -Ss 130100 && exec", // the kernel leaves 128 MiB in any case
            LoaderSetup.HighStackLimit => "ulimit -Ss 1048576 && exec",
            LoaderSetup.LowStackLimit => "ulimit -s 4096 && exec setpriv --bounding-set -sys_resource",
            _ => "exec",
        };
        return
        [
            "unshare", Environment.IsPrivilegedProcess ? "-m" : "-rm", "sh", "-c",
            $"mount --bind \"$0\" /etc && {first} && {last} \"$@\"", etc,
        ];
    }

    private static string MakeEtc(LoaderSetup setup, string etc)
    {
        Directory.CreateDirectory(etc);
        foreach (string name in EtcFiles.Where(name => File.Exists("/etc/" + name)))
        {
            File.WriteAllBytes(Path.Combine(etc, name), File.ReadAllBytes("/etc/" + name));
        }

        string cache = Path.Combine(etc, "ld.so.cache");
        switch (setup)
        {
            case LoaderSetup.LargerCache:
                File.AppendAllBytes(cache, new byte[CacheGrowth]);
                break;
            case LoaderSetup.NoCache:
                File.Delete(cache);
                break;
            case LoaderSetup.SystemPreload:
                File.Copy(
                    Path.Combine(AppContext.BaseDirectory, "programs", "other_clock.so"),
                    Path.Combine(etc, "other_clock.so"));
                File.WriteAllText(Path.Combine(etc, "ld.so.preload"), "/etc/other_clock.so\n");
                break;
        }

        return etc;
    }
}
