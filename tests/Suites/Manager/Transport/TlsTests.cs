using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using Ccr.Protocol.Names;
using Ccr.TestSupport;

namespace Ccr.Transport.Tests;

/// <summary>Connections between nodes that prove who they are (SEM-23).</summary>
public sealed class TlsTests : IDisposable
{
    private static readonly NodeName Tokyo = NodeName.Parse("tokyo");
    private static readonly NodeName Osaka = NodeName.Parse("osaka");

    private readonly SocketFolder _folder = new();
    private readonly List<string> _log = [];
    private readonly TlsFolder _tokyo;
    private readonly TlsFolder _osaka;

    public TlsTests()
    {
        _tokyo = Make("tokyo");
        _osaka = Make("osaka");
        _tokyo.Trust(_osaka.NodeCertificate);
        _osaka.Trust(_tokyo.NodeCertificate);
    }

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Nodes_that_trust_each_other_know_who_is_there()
    {
        RecordingSink server = Echo(), client = new();
        await using FrameListener listener = Listen(_osaka, server);
        await using FramedConnection connection = FramedConnection.Start(await CallAsync(listener, _tokyo), client);
        connection.Send(new Raw(Raw.Frame(1)));
        connection.Flush();

        Assert.Equal("80015A/3", await client.NextFrameAsync());
        FramedConnection accepted = await server.Opened.Task.WaitAsync(Wait.Limit);
        Assert.Equal(new TlsPeer(Tokyo, IsApplication: false), accepted.Peer);
        Assert.Equal(new TlsPeer(Osaka, IsApplication: false), connection.Peer);
        Assert.Contains("osaka, TLS", connection.Description, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Frames_of_many_threads_and_of_the_greatest_size_arrive_whole_though_the_peer_reads_slowly()
    {
        const int Threads = 4, Each = 200;
        int greatest = Raw.Frame(200_000).Length;
        RecordingSink server = new() { Frame = static (_, frame) => Thread.SpinWait(frame.Length) };
        await using FrameListener listener = Listen(_osaka, server);
        await using FramedConnection connection = FramedConnection.Start(
            await CallAsync(listener, _tokyo), new RecordingSink(),
            new FramedConnectionOptions { OutOctetsMax = int.MaxValue });
        await Parallel.ForAsync(0, Threads, (thread, _) =>
        {
            for (int i = 0; i < Each; i++)
            {
                connection.Send(new Raw(Raw.Frame(i % 50 == 0 ? 200_000 : i, (byte)thread)));
                connection.Flush();
            }

            return ValueTask.CompletedTask;
        });

        List<string> frames = [];
        while (frames.Count < Threads * Each)
        {
            frames.Add(await server.NextFrameAsync());
        }

        int great = frames.Count(frame => frame.EndsWith($"/{greatest}", StringComparison.Ordinal));
        Assert.Equal(Threads * Each / 50, great);
        Assert.False(connection.IsClosed);
    }

    [Fact]
    public async Task What_was_sent_before_Close_arrives()
    {
        RecordingSink server = new();
        await using FrameListener listener = Listen(_osaka, server);
        FramedConnection connection = FramedConnection.Start(await CallAsync(listener, _tokyo), new RecordingSink());
        connection.Send(new Raw(Raw.Frame(3)));
        connection.Close("That was all.");

        Assert.Equal("80035A5A5A/5", await server.NextFrameAsync());
        Assert.Contains("The peer closed the connection", await server.ClosedAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_stranger_is_turned_away_by_either_end_until_it_is_trusted()
    {
        TlsFolder kyoto = Make("kyoto");
        RecordingSink server = Echo();
        await using FrameListener listener = Listen(_osaka, server);

        // The listener logs the caller's alert, and would throttle its next line.
        await using FrameListener other = Listen(_osaka, server);
        IOException unknown = await Assert.ThrowsAsync<IOException>(() => CallAsync(other, kyoto));
        Assert.Contains("the certificate of 'osaka'", unknown.Message, StringComparison.Ordinal);
        Assert.Contains("ccrctl node trust", unknown.Message, StringComparison.Ordinal);

        kyoto.Trust(_osaka.NodeCertificate);
        RecordingSink refused = new();
        await using (FramedConnection.Start(await CallAsync(listener, kyoto), refused))
        {
            Assert.Contains("ccrctl node trust", await refused.ClosedAsync(), StringComparison.Ordinal);
        }

        string logged = await LoggedAsync() + await LoggedAsync();
        Assert.Contains("the certificate of 'kyoto'", logged, StringComparison.Ordinal);
        Assert.False(server.Opened.Task.IsCompleted);

        _osaka.Trust(kyoto.NodeCertificate);
        await SucceedsAsync(listener, kyoto);

        Assert.True(_osaka.Distrust(NodeName.Parse("kyoto")));
        RecordingSink again = new();
        await using FramedConnection late = FramedConnection.Start(await CallAsync(listener, kyoto), again);
        await again.ClosedAsync();
    }

    [Fact]
    public async Task Nobody_answers_for_another_node()
    {
        TlsFolder kyoto = Make("kyoto");
        _tokyo.Trust(kyoto.NodeCertificate);
        kyoto.Trust(_tokyo.NodeCertificate);
        await using FrameListener listener = Listen(kyoto, Echo());
        IOException e = await Assert.ThrowsAsync<IOException>(() => CallAsync(listener, _tokyo));
        Assert.Contains("expected osaka, but kyoto answered", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_certificate_that_a_trusted_node_issued_in_anothers_name_speaks_for_its_issuer()
    {
        TlsFolder forged = new(Path.Combine(_folder.Path, "forged"));
        Directory.CreateDirectory(forged.Root);
        Forge(forged, subject: "CN=osaka", issuer: _tokyo.ReadOwn("node"));
        forged.Trust(_tokyo.NodeCertificate);
        await using FrameListener listener = Listen(forged, Echo());
        _tokyo.Distrust(Osaka);
        IOException e = await Assert.ThrowsAsync<IOException>(() => CallAsync(listener, _tokyo));
        Assert.Contains("it is an application on tokyo", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Another_certificate_with_a_trusted_name_is_not_trusted()
    {
        TlsFolder impostor = new(Path.Combine(_folder.Path, "impostor"));
        impostor.Create(Osaka, group: null, DateTimeOffset.UtcNow);
        impostor.Trust(_tokyo.NodeCertificate);
        await using FrameListener listener = Listen(impostor, Echo());
        IOException e = await Assert.ThrowsAsync<IOException>(() => CallAsync(listener, _tokyo));
        Assert.Contains("is not trusted here", e.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(-11)]
    [InlineData(1)]
    public async Task A_certificate_out_of_its_time_is_not_taken(int years)
    {
        TlsFolder kyoto = new(Path.Combine(_folder.Path, "kyoto"));
        kyoto.Create(NodeName.Parse("kyoto"), group: null, DateTimeOffset.UtcNow.AddYears(years));
        kyoto.Trust(_osaka.NodeCertificate);
        _osaka.Trust(kyoto.NodeCertificate);
        await using FrameListener listener = Listen(_osaka, Echo());
        RecordingSink refused = new();
        await using FramedConnection connection = FramedConnection.Start(await CallAsync(listener, kyoto), refused);
        await refused.ClosedAsync();
        string line;
        do
        {
            line = await LoggedAsync(); // the first may warn that it has ended
        }
        while (!line.Contains("was rejected", StringComparison.Ordinal));

        Assert.Contains("is only valid from", line, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Applications_on_a_trusted_node_are_let_in_where_they_may_be()
    {
        RecordingSink files = Echo(), links = Echo(), client = new(), refused = new();
        await using FrameListener forBoth = Listen(_osaka, files, applicationsToo: true);
        await using FrameListener forNodes = Listen(_osaka, links);
        NodeCredentials application = NodeCredentials.OfApplication(_tokyo)!;

        await using FramedConnection connection = FramedConnection.Start(
            await FrameDialer.ConnectToNodeAsync(forBoth.Address, Osaka, application, default), client);
        FramedConnection accepted = await files.Opened.Task.WaitAsync(Wait.Limit);
        Assert.Equal(new TlsPeer(Tokyo, IsApplication: true), accepted.Peer);

        await using FramedConnection other = FramedConnection.Start(
            await FrameDialer.ConnectToNodeAsync(forNodes.Address, Osaka, application, default), refused);
        await refused.ClosedAsync();
        Assert.Contains("an application on tokyo", await LoggedAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Who_does_not_speak_TLS_holds_up_nobody()
    {
        await using FrameListener listener = Listen(_osaka, Echo());
        using Socket silent = await FrameDialer.ConnectAsync(listener.Address, default);
        using Socket plain = await FrameDialer.ConnectAsync(listener.Address, default);
        await plain.SendAsync(Raw.Frame(5));
        Assert.Contains("TLS handshake", await LoggedAsync(), StringComparison.Ordinal);
        Assert.Equal(0, await plain.ReceiveAsync(new byte[1]).WaitAsync(Wait.Limit));

        await SucceedsAsync(listener, _tokyo);
    }

    [Fact]
    public async Task Who_proves_nothing_for_a_while_is_turned_away()
    {
        WatchedTime time = new();
        FrameListenerOptions options = new()
        {
            Credentials = NodeCredentials.OfNode(_osaka),
            Log = Note,
            Time = time,
        };
        await using FrameListener listener = FrameListener.Start("tcp:127.0.0.1:0", Echo(), options);
        using Socket silent = await FrameDialer.ConnectAsync(listener.Address, default);

        await time.PassAsync(TransportLimits.GreetingMax);

        Assert.Contains("did not complete the TLS handshake within 5 s", await LoggedAsync(), StringComparison.Ordinal);
        Assert.Equal(0, await silent.ReceiveAsync(new byte[1]).WaitAsync(Wait.Limit));
    }

    [Fact]
    public async Task Who_is_called_and_does_not_answer_is_given_up()
    {
        WatchedTime time = new();
        using TcpListener silent = new(System.Net.IPAddress.Loopback, 0);
        silent.Start();
        Task<Carrier> calling = FrameDialer.ConnectToNodeAsync(
            $"tcp:{silent.LocalEndpoint}", Osaka, NodeCredentials.OfNode(_tokyo), time, CancellationToken.None);
        await time.PassAsync(TransportLimits.GreetingMax);
        IOException e = await Assert.ThrowsAsync<IOException>(() => calling.WaitAsync(Wait.Limit));
        Assert.Contains("TLS handshake", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_without_certificates_is_told_from_one_that_has_them()
    {
        await using FrameListener plain = FrameListener.Start("tcp:127.0.0.1:0", Echo());
        IOException e = await Assert.ThrowsAsync<IOException>(() => CallAsync(plain, _tokyo));
        Assert.Contains("TLS handshake", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task With_certificates_a_node_listens_beyond_the_loopback_and_says_how_it_is_reached()
    {
        FrameListenerOptions options = new() { Credentials = NodeCredentials.OfNode(_osaka) };
        IOException e = Assert.Throws<IOException>(() => FrameListener.Start("tcp:0.0.0.0:0", Echo(), options));
        Assert.Contains("--host", e.Message, StringComparison.Ordinal);

        await using FrameListener listener = FrameListener.Start(
            "tcp:0.0.0.0:0", Echo(), options with { Host = "localhost" });
        Assert.StartsWith("tcp:localhost:", listener.Address, StringComparison.Ordinal);
        await SucceedsAsync(listener, _tokyo);
    }

    [Fact]
    public void Keys_are_for_their_owner_alone_and_are_never_replaced()
    {
        if (!OperatingSystem.IsWindows())
        {
            UnixFileMode owner = UnixFileMode.UserRead | UnixFileMode.UserWrite;
            foreach (string key in Directory.GetFiles(_tokyo.Root, "*.key"))
            {
                Assert.Equal(owner, File.GetUnixFileMode(key));
            }
        }

        IOException e = Assert.Throws<IOException>(() => _tokyo.Create(Tokyo, group: null, DateTimeOffset.UtcNow));
        Assert.Contains("A certificate already exists", e.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public void A_certificate_that_an_editor_has_saved_is_still_one(string encoding)
    {
        string copy = Path.Combine(_folder.Path, "copy.txt");
        string text = "From the mail:\n" + File.ReadAllText(_osaka.NodeCertificate);
        File.WriteAllText(copy, text.ReplaceLineEndings("\r\n"), Encoding.GetEncoding(encoding)); // with its mark
        using X509Certificate2 trusted = _tokyo.Trust(copy);
        Assert.Equal(Osaka, TlsFolder.SubjectOf(trusted));
    }

    [Fact]
    public void What_is_no_nodes_certificate_is_refused_in_words()
    {
        string text = Path.Combine(_folder.Path, "text");
        File.WriteAllText(text, "precious");
        Assert.Contains(
            "cannot be read as a certificate", Assert.Throws<IOException>(() => _tokyo.Trust(text)).Message,
            StringComparison.Ordinal);

        using ECDsa key = ECDsa.Create();
        using X509Certificate2 web = new CertificateRequest("CN=www.example.com", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow, DateTimeOffset.UtcNow.AddDays(1));
        File.WriteAllText(text, web.ExportCertificatePem());
        Assert.Contains(
            "which is not a node name", Assert.Throws<IOException>(() => _tokyo.Trust(text)).Message,
            StringComparison.Ordinal);
    }

    private static RecordingSink Echo() => new() { Frame = static (c, f) => { c.SendEncoded(f); c.Flush(); } };

    private static Task<Carrier> CallAsync(FrameListener listener, TlsFolder from) =>
        FrameDialer.ConnectToNodeAsync(listener.Address, Osaka, NodeCredentials.OfNode(from), CancellationToken.None);

    private static async Task SucceedsAsync(FrameListener listener, TlsFolder from)
    {
        RecordingSink client = new();
        await using FramedConnection connection = FramedConnection.Start(await CallAsync(listener, from), client);
        connection.Send(new Raw(Raw.Frame(1)));
        connection.Flush();
        Assert.Equal("80015A/3", await client.NextFrameAsync());
    }

    private static void Forge(TlsFolder folder, string subject, X509Certificate2 issuer)
    {
        using ECDsa key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        CertificateRequest request = new(subject, key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, true));
        using X509Certificate2 issued = request.Create(issuer, issuer.NotBefore, issuer.NotAfter, [1, 2, 3]);
        File.WriteAllText(folder.NodeCertificate, issued.ExportCertificatePem());
        File.WriteAllText(Path.ChangeExtension(folder.NodeCertificate, ".key"), key.ExportPkcs8PrivateKeyPem());
    }

    private TlsFolder Make(string node)
    {
        TlsFolder folder = new(Path.Combine(_folder.Path, node));
        folder.Create(NodeName.Parse(node), group: null, DateTimeOffset.UtcNow);
        return folder;
    }

    private FrameListener Listen(TlsFolder node, IFrameSink sink, bool applicationsToo = false) =>
        FrameListener.Start("tcp:127.0.0.1:0", sink, new FrameListenerOptions
        {
            Credentials = NodeCredentials.OfNode(node),
            ApplicationsToo = applicationsToo,
            Log = Note,
        });

    private void Note(string line)
    {
        lock (_log)
        {
            _log.Add(line);
            Monitor.PulseAll(_log);
        }
    }

    /// <summary>The next line of the listener's log.</summary>
    private Task<string> LoggedAsync() => Task.Run(() =>
    {
        lock (_log)
        {
            while (_log.Count == 0)
            {
                Assert.True(Monitor.Wait(_log, Wait.Limit), "Nothing was logged.");
            }

            string line = _log[0];
            _log.RemoveAt(0);
            return line;
        }
    });
}
