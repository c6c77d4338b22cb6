using System.Net.Sockets;
using Ccr.AtomicActions.Contract;
using Ccr.Services.Hosting;

namespace Ccr.Services.Tests;

/// <summary>The rule for exit codes: what can pass by itself is tried again, and nothing else.</summary>
public sealed class FailuresTests
{
    private const int NoSpace = 28;

    public static TheoryData<Exception> Passing =>
    [
        new IOException("No space left on device", NoSpace),
        new LogFailedException("The log cannot be made.", new IOException("No space left on device", NoSpace)),
        new IOException("Cannot listen there.", new SocketException((int)SocketError.AddressNotAvailable)),
        new DirectoryNotFoundException("/mnt/disk"), // it may be mounted later
        new InvalidOperationException("Nobody knows."),
    ];

    public static TheoryData<Exception> Lasting =>
    [
        new LogFailedException("The log's folder lies in memory."),
        new IOException("Will not listen there without certificates."),
        new IOException("The folder cannot be written.", new UnauthorizedAccessException()),
        new IOException("Cannot listen there.", new SocketException((int)SocketError.AccessDenied)),
        new AggregateException(new IOException("No space left on device", NoSpace), new FormatException("'x'")),
    ];

    [Theory]
    [MemberData(nameof(Passing))]
    public void What_can_pass_is_tried_again(Exception failure) => Assert.True(Failures.CanPass(failure));

    [Theory]
    [MemberData(nameof(Lasting))]
    public void What_somebody_has_to_correct_is_not(Exception failure) => Assert.False(Failures.CanPass(failure));
}
