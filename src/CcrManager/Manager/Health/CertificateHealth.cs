using Ccr.Client;
using Ccr.Protocol;
using Ccr.Transport;

namespace Ccr.CcrManager.Health;

/// <summary>Reports the node's own and its trusted certificates when they are about to expire.</summary>
/// <param name="credentials">The certificates.</param>
/// <param name="application">The directory of an application's certificate; null for those of a node.</param>
/// <param name="time">The clock.</param>
internal sealed class CertificateHealth(NodeCredentials credentials, string? application, TimeProvider time)
    : IHealthSource
{
    /// <summary>A node may trust hundreds of certificates, and parsing them is slow.</summary>
    private static readonly TimeSpan s_cacheTime = TimeSpan.FromSeconds(5);

    private IReadOnlyList<(string Name, DateTimeOffset End, string? Warning)>? _all;
    private long _readAt;

    public string Subject => "the certificates";

    public Task CheckAsync(HealthFindings findings, CancellationToken cancellation)
    {
        DateTimeOffset now = time.GetUtcNow();
        if (_all is null || time.GetElapsedTime(_readAt) > s_cacheTime)
        {
            (_all, _readAt) = (credentials.Expiries(now), time.GetTimestamp());
        }

        string CommandFor(string name) => application is null ? findings.Ccrctl("node certificates")
            : "openssl x509 -noout -dates -in "
                + ShellWord.Quoted(Path.Combine(application, name == application ? "tls.crt" : "ca.crt"));

        foreach ((string name, DateTimeOffset end, string? warning) in _all)
        {
            findings.Read(ReadingNames.CertificateSecondsLeft, name, (long)(end - now).TotalSeconds);
            if (warning is not null)
            {
                bool isUrgent = (end - now).TotalDays < HealthLimits.CertificateCriticalDays;
                ProblemRow row = isUrgent ? ProblemTable.CertificateEndsThisWeek : ProblemTable.CertificateExpiry;
                findings.Add(row.Of(name, warning, CommandFor(name)));
            }
        }

        return Task.CompletedTask;
    }
}
