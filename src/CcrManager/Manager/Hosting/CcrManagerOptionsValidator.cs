using Ccr.AtomicActionLog;
using Ccr.CcrManager.Links;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Transport;
using Microsoft.Extensions.Options;

namespace Ccr.CcrManager;

/// <summary>Checks the options before anything is opened; each failure is a sentence that says what to do.</summary>
internal sealed class CcrManagerOptionsValidator : IValidateOptions<CcrManagerOptions>
{
    /// <summary>The most lanes that an association's number can tell apart (asn1/CCR-Link.asn1).</summary>
    public const int LanesMax = 256;

    /// <inheritdoc/>
    public ValidateOptionsResult Validate(string? name, CcrManagerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        List<string> wrong = [.. Check(options), .. OsiSettings.Check(options)];
        return wrong.Count == 0 ? ValidateOptionsResult.Success : ValidateOptionsResult.Fail(wrong);
    }

    private static IEnumerable<string> Check(CcrManagerOptions options)
    {
        if (!NodeName.TryParse(options.Node, out NodeName self))
        {
            yield return options.Node.Length == 0
                ? "The node has no name: give it one with --node NAME (1 to 24 characters of a-z, 0-9 and '-')."
                : $"'{options.Node}' is not a node name: use 1 to {Limits.NodeNameOctetsMax} characters of a-z, "
                + "0-9 and '-'.";
        }

        if (string.IsNullOrWhiteSpace(options.Data))
        {
            yield return "The node has no data directory: name one with --data DIRECTORY.";
        }

        if (ListenObjection(options) is string objection)
        {
            yield return options.Network is { Certificate: null }
                ? $"{objection} With AddCcr, UseCertificate provides a certificate."
                : objection;
        }

        if (options.Network?.Certificate is { } certificate && SlotNames.ApplicationOf(self) is { } application
            && !certificate.Names.Contains(application))
        {
            yield return $"The certificate in {certificate.Directory} does not name this application. It needs "
                + $"'{application}' as a DNS name or as its common name.";
        }

        if (self != default && SharedCertificateObjection(options, self) is { } unfit)
        {
            yield return unfit;
        }

        if (options.Access.Complaint() is string wrong)
        {
            yield return wrong;
        }

        if (options.Lanes is < 0 or > LanesMax)
        {
            yield return $"{options.Lanes} is not a valid number of lanes: use 1 to {LanesMax}, or 0 for one per CPU.";
        }

        foreach ((string name, string address) in options.Peers)
        {
            if (!NodeName.TryParse(name, out NodeName node))
            {
                yield return $"'{name}={address}' is not a valid peer: "
                    + (NodeName.TryParse(name.ToLowerInvariant(), out node)
                    ? $"node names are lower case, so write {node}."
                    : $"write NAME=HOST:PORT, with a name of 1 to {Limits.NodeNameOctetsMax} characters of a-z, 0-9 "
                        + "and '-'.");
            }
            else if (!address.Contains(':', StringComparison.Ordinal))
            {
                yield return $"'{name}={address}' is not a valid peer: write NAME=HOST:PORT, for example "
                    + "osaka=127.0.0.1:7002.";
            }
            else if (node == self)
            {
                yield return $"The peer '{name}={address}' has this node's own name: a node is not its own peer.";
            }
        }

        foreach (string sentence in CheckNumbers(options))
        {
            yield return sentence;
        }
    }

    private static IEnumerable<string> CheckNumbers(CcrManagerOptions options)
    {
        if (options.AnnouncedPort is < 0 or > ushort.MaxValue)
        {
            yield return
                $"{options.AnnouncedPort} is not a valid AnnouncedPort: use 1 to 65535, or 0 for the listening port.";
        }

        if (options.LogLimitBytes < LogOptions.LimitBytesMin)
        {
            yield return $"A log limit of {options.LogLimitBytes} bytes is too small: allow at least "
                + $"{LogOptions.LimitBytesMin}.";
        }

        (string Name, long Value)[] times =
        [
            (nameof(options.ActionTimeoutMs), options.ActionTimeoutMs),
            (nameof(options.BeginTimeoutMs), options.BeginTimeoutMs),
            (nameof(options.VoteTimeoutMs), options.VoteTimeoutMs),
            (nameof(options.OwnerTimeoutMs), options.OwnerTimeoutMs),
            (nameof(options.RecoverBackoffMsMin), options.RecoverBackoffMsMin),
            (nameof(options.RecoverBackoffMsMax), options.RecoverBackoffMsMax),
            (nameof(options.HelloTimeoutMs), options.HelloTimeoutMs),
            (nameof(options.OpenTimeoutMs), options.OpenTimeoutMs),
            (nameof(options.LocateTimeoutMs), options.LocateTimeoutMs),
            (nameof(options.ConnectTimeoutMs), options.ConnectTimeoutMs),
            (nameof(options.ConnectRetryDelayMs), options.ConnectRetryDelayMs),
            (nameof(options.ReconnectMsMax), options.ReconnectMsMax),
            (nameof(options.PingIntervalMs), options.PingIntervalMs),
            (nameof(options.OsiIdleMs), options.OsiIdleMs),
            (nameof(options.TraceTimeoutMs), options.TraceTimeoutMs),
        ];
        foreach ((string name, long value) in times)
        {
            if (value <= 0)
            {
                yield return $"{name} is {value}: it must be more than 0 milliseconds.";
            }
        }

        const int DayMs = 86_400_000; // these are the limits of Polly
        if (options is { ConnectRetries: < 1 } or { ConnectTimeoutMs: (> 0 and < 10) or > DayMs }
            or { ConnectRetryDelayMs: > DayMs })
        {
            yield return "ConnectRetries must be 1 or more, and ConnectTimeoutMs 10 or more. ConnectTimeoutMs and "
                + "ConnectRetryDelayMs must not exceed a day.";
        }

        if (options.PingTimeoutMs <= options.PingIntervalMs)
        {
            yield return $"PingTimeoutMs ({options.PingTimeoutMs}) must be more than PingIntervalMs "
                + $"({options.PingIntervalMs}).";
        }
    }

    private static string? SharedCertificateObjection(CcrManagerOptions options, NodeName self)
    {
        try
        {
            return options.Data.Length > 0 && new NodeLayout(options.Data).Tls is { IsShared: true } folder
                && new ApplicationCertificate(folder.Root).Names is var names
                && !names.Contains(SlotNames.ApplicationOf(self))
                    ? $"The certificate in {folder.Root} is for '{string.Join(", ", names)}'. Name the node after it, "
                        + $"with a number: {(names is [string first, ..] ? first : "NAME")}-0."
                    : null;
        }
        catch (IOException e)
        {
            return e.Message;
        }
    }

    private static string? ListenObjection(CcrManagerOptions options)
    {
        try
        {
            bool hasCertificates = options.Network?.Certificate is not null
                || (options.Data.Length > 0
                    && new NodeLayout(options.Data).Tls is { Exists: true } or { IsShared: true });
            (string? tcp, string? osi) = ListenAddresses.Parse(options.Listen ?? "");
            return options.Listen?.Count(c => c == ',') > (tcp is null || osi is null ? 0 : 1)
                ? $"'{options.Listen}' has too many listen addresses: give one HOST:PORT, one osi:HOST:PORT, or both."
                : Objection(tcp) ?? Objection(osi);

            string? Objection(string? address) => address is null ? null
                : FrameAddress.Parse("tcp:" + address).ListeningComplaint(hasCertificates, options.Host);
        }
        catch (FormatException)
        {
            return $"'{options.Listen}' is not a valid listen address: write HOST:PORT, for example 127.0.0.1:7001.";
        }
    }
}
