using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Ccr.Bench.Artemis;

/// <summary>The median times of the steps that a replicated checkpoint cannot avoid, without Ccr.</summary>
internal static class CommitSteps
{
    private const int Rounds = 50;

    /// <summary>Overwrites allocated blocks, so that no metadata has to be flushed.</summary>
    internal static double FlushUs(string directory, int bytes)
    {
        using Process python = JacketedProgram.Plain(
            "/usr/bin/python3", JacketedProgram.SourceOf("flush.py"), directory, $"{bytes}", $"{Rounds}");
        return double.Parse(python.StandardOutput.ReadToEnd(), CultureInfo.InvariantCulture);
    }

    /// <summary>Sends the bytes over loopback, and gets one back.</summary>
    internal static async Task<double> RoundTripUsAsync(int bytes)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        using X509Certificate2 certificate = new CertificateRequest("CN=backup", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        using TcpClient calling = new() { NoDelay = true };
        await calling.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using TcpClient called = await listener.AcceptTcpClientAsync();
        called.NoDelay = true;
        await using SslStream primary = new(calling.GetStream(), false, (_, shown, _, _) => certificate.Equals(shown));
        await using SslStream backup = new(called.GetStream());
        await Task.WhenAll(primary.AuthenticateAsClientAsync("backup"), backup.AuthenticateAsServerAsync(certificate));
        byte[] sent = new byte[bytes], received = new byte[bytes];
        List<double> times = [];
        for (int round = 0; round < Rounds; round++)
        {
            Task responding = RespondAsync();
            long began = Stopwatch.GetTimestamp();
            await primary.WriteAsync(sent);
            await primary.ReadExactlyAsync(sent.AsMemory(0, 1));
            times.Add(Stopwatch.GetElapsedTime(began).TotalMicroseconds);
            await responding;
        }

        return Samples.Middle(times);

        async Task RespondAsync()
        {
            await backup.ReadExactlyAsync(received);
            await backup.WriteAsync(received.AsMemory(0, 1));
        }
    }
}
