using System.Buffers.Binary;
using System.Text;

namespace Ccr.Resources.Xa;

/// <summary>
/// Query messages of PostgreSQL's protocol that are sent together. Each has a response of its own. An error skips the
/// rest of its query, and the next query still runs.
/// </summary>
internal readonly record struct SimpleQueries(byte[] Messages, int Count)
{
    private const int HeaderBytes = 5;

    /// <summary>One query from the parts of its text. They must be ASCII, which every client encoding shares.</summary>
    public static SimpleQueries Of(params ReadOnlySpan<string> parts)
    {
        int length = HeaderBytes + 1;
        foreach (string part in parts)
        {
            length += part.Length;
        }

        byte[] message = new byte[length];
        message[0] = (byte)'Q';
        BinaryPrimitives.WriteInt32BigEndian(message.AsSpan(1), length - 1);
        int at = HeaderBytes;
        foreach (string part in parts)
        {
            at += Encoding.ASCII.GetBytes(part, message.AsSpan(at));
        }

        return new(message, 1);
    }

    public SimpleQueries Then(SimpleQueries next) => new([.. Messages, .. next.Messages], Count + next.Count);
}
