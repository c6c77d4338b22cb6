using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Time.Testing;

namespace Ccr.Transport.Tests;

/// <summary>Windows deletes the file of an imported key when its certificate is disposed of.</summary>
public sealed class StoredKeysTests
{
    [Fact]
    public async Task A_renewed_key_goes_after_running_handshakes_and_the_current_one_at_the_end()
    {
        FakeTimeProvider time = new();
        StoredKeys keys = new(time);
        using X509Certificate2 old = keys.Add(New()), current = keys.Add(New()), inMemory = New();

        Task retiring = Task.WhenAll(keys.RetireAsync(old), keys.RetireAsync(inMemory));
        Assert.NotEqual(0, old.Handle);
        time.Advance(StoredKeys.Grace);
        await retiring;
        Assert.Equal((true, false), (old.Handle == 0, current.Handle == 0));

        keys.RemoveAll();
        Assert.Equal((true, false), (current.Handle == 0, inMemory.Handle == 0));
    }

    private static X509Certificate2 New()
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return new CertificateRequest("CN=tokyo", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch.AddYears(1));
    }
}
