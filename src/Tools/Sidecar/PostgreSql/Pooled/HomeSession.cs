using System.Buffers.Binary;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Ccr.Sidecar.PostgreSql.Pooled;

namespace Ccr.Sidecar;

/// <summary>The ordinary session of a connection with an ordinary user. The server itself checks that user.</summary>
internal sealed class HomeSession(ServerAddress server, EndPoint address, Stream stream) : IAsyncDisposable
{
    private const int Accepted = 0, SaslOffer = 10;
    private const string WithBinding = "SCRAM-SHA-256-PLUS\0";

    private byte[] _cancelKey = [];
    private bool _isChallenged, _offersBinding;

    public Wire Wire { get; } = new(stream);

    /// <summary>What the server has reported at the start.</summary>
    public Dictionary<string, string> Parameters { get; } = new(StringComparer.OrdinalIgnoreCase);

    public int ProcessId => _cancelKey is [] ? 0 : BinaryPrimitives.ReadInt32BigEndian(_cancelKey);

    private bool HasTls => stream is SslStream;

    /// <summary>Connects, and sends the login. With Allow and Prefer it tries both ways, as Npgsql does.</summary>
    public static async Task<HomeSession> ConnectAsync(
        ServerAddress server, StartupMessage.Login login, CancellationToken stop)
    {
        EndPoint address = await server.FindAsync(stop);
        HomeSession first;
        try
        {
            first = await BeginAsync(server, address, server.BeginsWithTls, login, stop);
        }
        catch (Exception e) when (e is AuthenticationException or IOException
            && server is { TriesBothWays: true, BeginsWithTls: true })
        {
            return await BeginAsync(server, address, asksForTls: false, login, stop);
        }

        if (!server.TriesBothWays || address is not DnsEndPoint || first.HasTls != server.BeginsWithTls
            || first.Wire.Input is not [(byte)Backend.ErrorResponse, ..])
        {
            return first;
        }

        await first.DisposeAsync();
        return await BeginAsync(server, address, !first.HasTls, login, stop);
    }

    /// <summary>Relays the authentication. Returns false if that has failed, and the program was told why.</summary>
    public async Task<bool> LogInAsync(Wire program, CancellationToken stop)
    {
        MessageBuffer toServer = new(), toProgram = new();
        bool? isReady = null;
        while (isReady is null && !program.HasEnded)
        {
            if (TryTake(Wire, out char type, out byte[] body))
            {
                isReady = Receive(type, body, toProgram);
            }
            else if (program.Input is [(byte)Frontend.Password, ..] && TryTake(program, out _, out body))
            {
                isReady = Answer(body, toServer, toProgram);
            }
            else if (Wire.HasEnded)
            {
                toProgram.AddReport("FATAL", "08006", $"The server of {server.Name} has closed the connection.");
                isReady = false;
            }
            else if (toServer.Count + toProgram.Count > 0)
            {
                // This may also take an answer, so the loop looks again before it waits.
                await Wire.FlushAsync(toServer, stop);
                await program.FlushAsync(toProgram, stop);
            }
            else
            {
                await WaitAsync(program, stop);
            }
        }

        await program.FlushAsync(toProgram, stop);
        return isReady == true;
    }

    /// <summary>The server closes the connection of a cancel request once it has signalled the session.</summary>
    public async Task CancelAsync(CancellationToken stop)
    {
        await using Stream request = await server.ConnectAsync(address, HasTls, stop);
        await request.WriteAsync(StartupMessage.CancelRequest(_cancelKey), stop);
        _ = await request.ReadAsync(new byte[1], stop);
    }

    public ValueTask DisposeAsync() => stream.DisposeAsync();

    /// <summary>Returns when the server has begun to answer the login.</summary>
    private static async Task<HomeSession> BeginAsync(
        ServerAddress server, EndPoint address, bool asksForTls, StartupMessage.Login login, CancellationToken stop)
    {
        Stream stream = await server.ConnectAsync(address, asksForTls, stop);
        HomeSession home = new(server, address, stream);
        try
        {
            await stream.WriteAsync(login.ToBytes(server.Database), stop);
            while (home.Wire is { Input.IsEmpty: true, HasEnded: false })
            {
                home.Wire.BeginRead();
                await Task.WhenAny(home.Wire.Reading!).WaitAsync(server.Patience, stop);
                home.Wire.Collect();
            }

            return home;
        }
        catch
        {
            await home.DisposeAsync();
            throw;
        }
    }

    private static bool TryTake(Wire wire, out char type, out byte[] body)
    {
        ReadOnlySpan<byte> input = wire.Input;
        int length =
            input.Length < MessageBuffer.HeaderBytes ? sizeof(int) : BinaryPrimitives.ReadInt32BigEndian(input[1..]);
        if (length is < sizeof(int) or >= MessageBuffer.ChunkBytes)
        {
            throw new IOException("A message of the authentication is malformed.");
        }

        bool isWhole = input.Length > length;
        (type, body) =
            isWhole ? ((char)input[0], input[MessageBuffer.HeaderBytes..(length + 1)].ToArray()) : ('\0', []);
        wire.Consume(isWhole ? length + 1 : 0);
        return isWhole;
    }

    private async Task WaitAsync(Wire program, CancellationToken stop)
    {
        if (!(Wire.Collect() | program.Collect()))
        {
            Wire.BeginRead();
            program.BeginRead();
            await Task.WhenAny(new[] { Wire.Reading, program.Reading }.OfType<Task>()).WaitAsync(stop);
        }
    }

    /// <summary>
    /// Passes on the program's answer to a challenge. Npgsql claims channel binding also without TLS. A server with TLS
    /// rejects that claim as a downgrade, and the SCRAM proof covers it, so the sidecar cannot correct it.
    /// </summary>
    private bool? Answer(ReadOnlySpan<byte> body, MessageBuffer toServer, MessageBuffer toProgram)
    {
        ReadOnlySpan<byte> mechanism = "SCRAM-SHA-256\0"u8;
        if (_offersBinding && body.StartsWith(mechanism) && body[mechanism.Length..] is [_, _, _, _, (byte)'y', ..])
        {
            toProgram.AddReport("FATAL", "28000",
                $"This driver claims SCRAM channel binding without TLS, which the server of {server.Name} rejects. "
                + "Connect with the transaction's token as the user name. In .NET, use Ccr's own packages.");
            return false;
        }

        toServer.Add(Frontend.Password, body);
        return null;
    }

    /// <summary>Returns whether the session is ready, once that is known. The machine sends the greeting.</summary>
    private bool? Receive(char type, ReadOnlySpan<byte> body, MessageBuffer toProgram)
    {
        int code = type == Backend.Authentication ? BinaryPrimitives.ReadInt32BigEndian(body) : 0;
        if (type == Backend.Authentication && LoginRules.MethodOf(code, !_isChallenged) is { } method
            && !server.Rules.Permits(method))
        {
            toProgram.AddReport("FATAL", "28000",
                $"The server of {server.Name} uses the authentication '{method}' for this user, which Require Auth in "
                + "the sidecar's connection string does not permit. Change pg_hba.conf, or that setting.");
            return false;
        }

        switch (type, code)
        {
            case (Backend.Authentication, Accepted) when !_isChallenged && address is UnixDomainSocketEndPoint:
                toProgram.AddReport("FATAL", "28000",
                    $"The server of {server.Name} has asked for no password on its Unix socket, so it may have trusted "
                    + "the sidecar's identity. Require a password there, or give the sidecar a TCP address.");
                return false;
            case (Backend.Authentication, Accepted):
                return null;
            case (Backend.Authentication, SaslOffer):
                // The program has no TLS channel that it could bind to.
                string offer = Encoding.Latin1.GetString(body).Replace(WithBinding, "", StringComparison.Ordinal);
                toProgram.Add(type, offer);
                (_isChallenged, _offersBinding) = (true, offer.Length < body.Length);
                return null;
            case (Backend.ParameterStatus, _):
                _ = MessageBuffer.TryReadText(ref body, out string name)
                    & MessageBuffer.TryReadText(ref body, out string value);
                Parameters[name] = value;
                return null;
            case (Backend.BackendKeyData, _):
                _cancelKey = body.ToArray();
                return null;
            case (Backend.ReadyForQuery, _):
                return true;
            default:
                toProgram.Add(type, body);
                _isChallenged |= type == Backend.Authentication;
                return type == Backend.ErrorResponse ? false : null;
        }
    }
}
