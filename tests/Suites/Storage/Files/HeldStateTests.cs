using Ccr.Resources.Files.Records;

namespace Ccr.Resources.Files.Tests;

/// <summary>Windows may release a lock some time after its process has ended.</summary>
public sealed class HeldStateTests : IDisposable
{
    private readonly string _path = Directory.CreateTempSubdirectory("ccr-state").FullName;

    public void Dispose() => Directory.Delete(_path, recursive: true);

    /// <summary>A service is restarted only after a failure that has an error of the system as its cause.</summary>
    [Fact]
    public void A_locked_state_directory_is_reported_with_the_error_of_the_system()
    {
        using StateFolder holder = new(_path, _ => { });
        IOException failure = Assert.Throws<IOException>(() => new StateFolder(_path, _ => { }));
        Assert.InRange(Assert.IsType<IOException>(failure.InnerException).HResult, 1, ushort.MaxValue);
    }
}
