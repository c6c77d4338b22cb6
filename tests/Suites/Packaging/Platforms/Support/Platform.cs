using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using Ccr.Packages;

namespace Ccr.Platforms.Support;

/// <summary>Another kind of Linux, which eng/platforms/unpack.sh puts into artifacts/platforms.</summary>
public abstract class Platform(string name, bool isEmulated) : IDisposable
{
    private const int OtherMachine = 99;

    private readonly DirectoryInfo _tools = TestFolder.Create();
    private Task? _installed;

    /// <summary>The first word of a command. The second is a program that <see cref="AdaptAsync"/> has made.</summary>
    internal string Runner => $"{Root}/run";

    private string Root => Path.Combine(Checkout.Artifacts, "platforms", name);

    public void Dispose()
    {
        _tools.Delete(recursive: true);
        GC.SuppressFinalize(this);
    }

    /// <summary>A directory with ccr-node and ccrctl from their packages.</summary>
    internal async Task<string> ToolsAsync()
    {
        await (_installed ??= InstallAsync(_tools.FullName, "ccr-node", "ccrctl"));
        return _tools.FullName;
    }

    /// <summary>Gives portable programs the apphost of this platform, as an SDK there would.</summary>
    internal async Task AdaptAsync(string directory, params string[] programs)
    {
        (int code, string printed) = await Checkout.Shell.TryAsync($"eng/platforms/unpack.sh {name} '{Root}'");
        if (code == OtherMachine)
        {
            throw new MissingPrerequisiteException("Debian on x86-64", "run the test on such a machine");
        }

        Assert.True(code == 0, printed);
        byte[] placeholder = Encoding.ASCII.GetBytes(Convert.ToHexStringLower(SHA256.HashData("foobar"u8)));
        foreach (string program in programs)
        {
            string path = Path.Combine(directory, program);
            File.Copy($"{Root}/dotnet/apphost", path, overwrite: true); // for its mode
            byte[] host = await File.ReadAllBytesAsync(path);
            Encoding.UTF8.GetBytes($"{program}.dll\0").CopyTo(host, host.AsSpan().IndexOf(placeholder));
            await File.WriteAllBytesAsync(path, host);
        }

        if (isEmulated)
        {
            await Checkout.Shell.RunAsync($"eng/platforms/precompile.sh '{Root}/dotnet' '{directory}'");
        }
    }

    private async Task InstallAsync(string directory, params string[] tools)
    {
        foreach (string tool in tools)
        {
            await ZipFile.ExtractToDirectoryAsync(
                $"{await Checkout.PackAsync("nuget")}/{tool}.{Checkout.Version}.nupkg", $"{directory}/{tool}.package");
        }

        await new Shell(directory).RunAsync("for tool in *.package; do cp -r $tool/tools/*/any/* .; done");
        await AdaptAsync(directory, tools);
    }
}

/// <summary>.NET's runtime for Alpine, on Debian's musl.</summary>
public sealed class Musl() : Platform("musl", isEmulated: false);

/// <summary>QEMU emulates the instructions and the system calls of arm64, but not its memory order.</summary>
public sealed class Arm64() : Platform("arm64", isEmulated: true);
