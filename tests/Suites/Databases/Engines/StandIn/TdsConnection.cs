using System.Text;
using IsolationLevel = System.Data.IsolationLevel;

namespace Ccr.Engines.Tests.StandIn;

/// <summary>Reads the requests of one connection: TDS packets, which MARS wraps in SMP frames.</summary>
internal sealed class TdsConnection(Stream stream, Session session)
{
    private const byte SqlBatch = 1, Rpc = 3, Attention = 6, Login = 0x10, PreLogin = 0x12, Smp = 0x53, SmpData = 8;
    private const byte BulkRows = 7, NextRpc = 0xFF;

    private static readonly IsolationLevel[] Levels =
    [
        IsolationLevel.ReadUncommitted, IsolationLevel.ReadCommitted, IsolationLevel.RepeatableRead,
        IsolationLevel.Serializable, IsolationLevel.Snapshot,
    ];

    private readonly Dictionary<ushort, int> _framesSent = [];
    private readonly BulkLoad _bulk = new(session);
    private ushort? _channel;
    private string _home = "";

    public void Serve()
    {
        while (true)
        {
            (byte kind, bool resets, byte[] body) = Receive();
            lock (session.Server.Tables)
            {
                session.Reply = new TdsReply();
                if (resets)
                {
                    session.Reset(_home);
                    session.Reply.WasReset();
                }

                Answer(kind, body);
            }

            byte[][] packets = [.. session.Reply.Bytes.Chunk(4000)];
            Array.ForEach(packets, packet => Send(packet, isLast: packet == packets[^1]));
        }
    }

    private static string Text(BinaryReader reader, int bytes) => Encoding.Unicode.GetString(reader.ReadBytes(bytes));

    private static object? ReadValue(BinaryReader reader)
    {
        byte type = reader.ReadByte();
        if (type is 0x26 or 0x68) // integers and bit
        {
            reader.ReadByte();
            byte[] bytes = reader.ReadBytes(reader.ReadByte());
            return bytes.Length switch
            {
                0 => null,
                8 => (object)BitConverter.ToInt64(bytes),
                _ => BitConverter.ToInt32([.. bytes, 0, 0, 0]),
            };
        }

        bool isChunked = type == 0xE7 ? reader.ReadUInt16() == 0xFFFF : throw new NotSupportedException($"Type {type}");
        reader.ReadBytes(5); // the collation of nvarchar
        if (!isChunked)
        {
            return reader.ReadInt16() is >= 0 and var length ? Text(reader, length) : null;
        }

        reader.ReadInt64();
        StringBuilder text = new();
        while (reader.ReadInt32() is > 0 and var chunk)
        {
            text.Append(Text(reader, chunk));
        }

        return text.ToString();
    }

    private void Answer(byte kind, byte[] body)
    {
        if (kind == PreLogin)
        {
            byte[] mars = body.Chunk(5).First(option => option[0] == 4);
            session.Reply.PreLogin(session.HasMars = body[(mars[1] << 8) | mars[2]] == 1);
            return;
        }

        if (kind == Login)
        {
            _home = Encoding.Unicode.GetString(body, BitConverter.ToUInt16(body, 68), 2 * body[70]);
            session.Reset(_home = _home.Length == 0 ? "home" : _home);
            session.Use(_home);
            session.Reply.LoggedIn();
        }
        else if (kind == BulkRows)
        {
            using BinaryReader reader = new(new MemoryStream(body));
            Execute(kind, reader, session.Transaction); // these packets have no descriptor
        }
        else if (kind != Attention)
        {
            using BinaryReader reader = new(new MemoryStream(body[BitConverter.ToInt32(body)..]));
            Execute(kind, reader, transaction: BitConverter.ToInt64(body, 10));
        }

        session.Reply.Done(status: (byte)(kind == Attention ? 0x20 : 0));
    }

    private void Execute(byte kind, BinaryReader reader, long transaction)
    {
        try
        {
            if (session.Transaction != 0 && transaction != session.Transaction)
            {
                throw new ServerException(3989, "The request lacks the descriptor of the session's transaction.");
            }

            if (kind == SqlBatch)
            {
                string sql = Record(Text(reader, (int)reader.BaseStream.Length));
                if (!_bulk.TryAnswer(sql))
                {
                    new Batch(session, []).Run(sql);
                }
            }
            else if (kind == BulkRows)
            {
                Record("(rows)");
                _bulk.Insert(reader);
            }
            else if (kind == Rpc)
            {
                while (reader.BaseStream.Position < reader.BaseStream.Length)
                {
                    ExecuteSql(reader);
                    session.Reply.ProcedureDone();
                }
            }
            else
            {
                ManageTransaction(reader);
            }
        }
        catch (ServerException e)
        {
            if (e.RollsBack || session.AbortsOnError || session.IsDoomed)
            {
                session.End(commits: false);
            }

            session.Reply.Error(e.Number, e.Message);
        }
        catch (OperationCanceledException)
        {
            // The next request is the client's Attention.
        }
    }

    /// <summary>sp_executesql, whose first parameter is the batch.</summary>
    private void ExecuteSql(BinaryReader reader)
    {
        reader.ReadBytes(6);
        Dictionary<string, object?> parameters = [];
        while (reader.BaseStream.Position < reader.BaseStream.Length && reader.ReadByte() is not NextRpc and var length)
        {
            string name = Text(reader, 2 * length);
            reader.ReadByte();
            parameters.TryAdd(name, ReadValue(reader));
        }

        (int depth, string database) = (session.Depth, session.Database);
        new Batch(session, parameters).Run(Record((string)parameters[""]!));
        session.Use(database);
        if (session.Depth != depth)
        {
            session.Reply.Error(266, "The procedure has changed the transaction count.");
        }
    }

    private void ManageTransaction(BinaryReader reader)
    {
        switch (reader.ReadUInt16())
        {
            case 5:
                Record("(begin)");
                session.Level = reader.ReadByte() is > 0 and var level ? Levels[level - 1] : session.Level;
                session.Begin();
                break;
            case 7:
                Record("(commit)");
                session.Commit();
                break;
            case 8:
                Record("(rollback)");
                session.Rollback(Text(reader, reader.ReadByte()));
                break;
            case 9:
                session.Save(Text(reader, reader.ReadByte()));
                break;
            default:
                throw new ServerException(8501, "This server has no MSDTC.");
        }
    }

    private string Record(string text)
    {
        session.Server.Requests.Enqueue(new Request(text, session.Database, session.Transaction, session.Level));
        session.Server.Before?.Invoke(session, text);
        return text;
    }

    private (byte Kind, bool Resets, byte[] Body) Receive()
    {
        List<byte> body = [];
        bool resets = false;
        while (true)
        {
            byte[] header = Read(8);
            if (header[0] == Smp)
            {
                Read(8);
                _channel = BitConverter.ToUInt16(header, 2);
                if (header[1] == 1) // SYN: a window that never fills
                {
                    _framesSent[_channel.Value] = 0;
                    stream.Write(Frame(flags: 2, []));
                }

                continue;
            }

            resets |= (header[1] & 8) != 0;
            body.AddRange(Read(((header[2] << 8) | header[3]) - 8));
            if ((header[1] & 1) != 0)
            {
                return (header[0], resets, [.. body]);
            }
        }
    }

    private byte[] Read(int count)
    {
        byte[] bytes = new byte[count];
        stream.ReadExactly(bytes);
        return bytes;
    }

    private void Send(byte[] data, bool isLast)
    {
        int length = data.Length + 8;
        byte[] packet = [4, (byte)(isLast ? 1 : 0), (byte)(length >> 8), (byte)length, 0, 51, 1, 0, .. data];
        stream.Write(_channel is null ? packet : Frame(SmpData, packet));
    }

    private byte[] Frame(byte flags, byte[] packet) =>
    [
        Smp, flags, .. BitConverter.GetBytes(_channel!.Value), .. BitConverter.GetBytes(packet.Length + 16),
        .. BitConverter.GetBytes(_framesSent[_channel.Value] += flags == SmpData ? 1 : 0),
        .. BitConverter.GetBytes(int.MaxValue), .. packet,
    ];
}
