using System.Security.Authentication;
using Ccr.Protocol;
using Grpc.Core;

namespace Ccr.Clustering;

internal enum EtcdError
{
    Unreachable,

    /// <summary>The request was not executed, and the member is well.</summary>
    LeaseExpired,
    Slow,
    NoLeader,

    /// <summary>The URL leads to another etcd than most of them do.</summary>
    Stray,
    OverQuota,
    TooLarge,

    /// <summary>Somebody has to correct a certificate, a password, a permission or a limit.</summary>
    Rejected,
}

/// <summary>A request to etcd has failed. The message says what to do.</summary>
internal sealed class EtcdException(EtcdError error, string message, Exception? inner = null)
    : IOException(message, inner)
{
    /// <summary>How to free space. A compaction needs a revision, and each member has its own file.</summary>
    public const string QuotaAdvice = "Run 'etcdctl compact --physical $(etcdctl get x -w fields | grep Revision "
        + "| head -1 | tr -dc 0-9)', 'etcdctl defrag --cluster' and 'etcdctl alarm disarm'. Start etcd with "
        + "--auto-compaction-retention=5m";

    public EtcdError Error => error;

    /// <summary>etcd has no error codes of its own: its clients compare these texts too.</summary>
    public static EtcdException Of(RpcException failure, string url, int timeoutMs)
    {
        Exception? cause = failure.Status.DebugException;
        string detail = Printable.Clause(Printable.Of(cause?.GetBaseException().Message ?? failure.Status.Detail));
        bool Says(string text) => detail.Contains(text, StringComparison.OrdinalIgnoreCase);
        (EtcdError error, string text) =
            Says("database space exceeded")
                ? (EtcdError.OverQuota, $"is over its quota, and accepts no writes. {QuotaAdvice}")
            : Says("requested lease not found")
                ? (EtcdError.LeaseExpired, "is slow: a new lease has expired before it was used. Check its disks")
            : Says("request is too large") || Says("larger than max")
                ? (EtcdError.TooLarge, "rejects a request as too large. Raise its --max-request-bytes")
            : Says("too many operations")
                ? (EtcdError.Rejected, "allows too few operations. Raise its --max-txn-ops to 8 or more")
            : Says("leader") ? (EtcdError.NoLeader, "has no leader. A majority of its members must be running")
            : failure.StatusCode == StatusCode.DeadlineExceeded || Says("timed out") || Says("too many requests")
                ? (EtcdError.Slow, $"did not answer within {timeoutMs} ms. Check its disks and the network")
            : Says("authentication failed") || Says("user name is empty")
                ? (EtcdError.Rejected, $"rejects the login ({detail}). Check Cluster:User and Cluster:Password")
            : Says("etcdserver: permission denied")
                ? (EtcdError.Rejected, "denies the permission. Grant the user readwrite on the prefix /ccr/NAME/")
            : Says("remote certificate")
                ? (EtcdError.Rejected, $"has a certificate that is not trusted ({detail}). Check Cluster:CaFile")
            : Says("alert") || cause?.InnerException is AuthenticationException
                ? (EtcdError.Rejected, $"rejects our certificate ({detail}). Check Cluster:CertificateFile")
            : (EtcdError.Unreachable, $"cannot be reached ({detail})");
        return new EtcdException(error, $"etcd at {url} {text}.", error == EtcdError.Rejected ? null : failure);
    }
}
