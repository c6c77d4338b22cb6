using System.Runtime.CompilerServices;
using System.Security.Cryptography.X509Certificates;

namespace Ccr.Transport;

/// <summary>
/// Certificates whose private key Windows keeps in a file until they are disposed of or finalized. No finalizer runs
/// when a process ends, so the remaining ones are disposed of then.
/// </summary>
internal sealed class StoredKeys(TimeProvider time)
{
    /// <summary>How long a replaced key stays, for the handshakes that are using it.</summary>
    internal static readonly TimeSpan Grace = TimeSpan.FromMinutes(1);

    private readonly ConditionalWeakTable<X509Certificate2, object?> _stored = [];

    /// <summary>Those of this process.</summary>
    internal static StoredKeys OfProcess { get; } = RemovedAtExit();

    /// <summary>Does not keep it alive: one that nobody uses any more is finalized.</summary>
    internal X509Certificate2 Add(X509Certificate2 certificate)
    {
        _stored.Add(certificate, null);
        return certificate;
    }

    /// <summary>Removes the key of a certificate that was renewed, if it is a stored one.</summary>
    internal async Task RetireAsync(X509Certificate2 certificate)
    {
        if (_stored.TryGetValue(certificate, out _))
        {
            await Task.Delay(Grace, time).ConfigureAwait(false);
            certificate.Dispose();
        }
    }

    internal void RemoveAll()
    {
        foreach ((X509Certificate2 certificate, _) in _stored)
        {
            certificate.Dispose();
        }
    }

    private static StoredKeys RemovedAtExit()
    {
        StoredKeys keys = new(TimeProvider.System);
        AppDomain.CurrentDomain.ProcessExit += (_, _) => keys.RemoveAll();
        return keys;
    }
}
