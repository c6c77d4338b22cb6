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

    /// <summary>Texts and values must be plain ASCII, which every client encoding shares.</summary>
    /// <param name="statements">At least one has a text.</param>
    /// <param name="oneByOne">Each statement is a query. Otherwise they are one query.</param>
    /// <param name="spare">A buffer that is reused if it has the right length.</param>
    public static SimpleQueries Of(ReadOnlySpan<CommitStatement> statements, bool oneByOne, byte[]? spare = null)
    {
        int count = oneByOne ? CommitStatement.CountOf(statements) : 1, length = count * HeaderBytes;
        foreach (ref readonly CommitStatement one in statements)
        {
            length += one.Head is null ? 0 : one.Head.Length + ((one.Value?.Length + 2) ?? 0) + one.Tail.Length + 1;
        }

        byte[] messages = spare?.Length == length ? spare : new byte[length];
        int start = 0, at = HeaderBytes;
        foreach (ref readonly CommitStatement one in statements)
        {
            if (one.Head is null)
            {
                continue;
            }

            at += Encoding.ASCII.GetBytes(one.Head, messages.AsSpan(at));
            if (one.Value is not null)
            {
                messages[at++] = (byte)'\'';
                at += Encoding.ASCII.GetBytes(one.Value, messages.AsSpan(at));
                messages[at++] = (byte)'\'';
            }

            at += Encoding.ASCII.GetBytes(one.Tail, messages.AsSpan(at));
            messages[at++] = (byte)';';
            if (oneByOne || at == length)
            {
                (messages[start], messages[at - 1]) = ((byte)'Q', 0);
                BinaryPrimitives.WriteInt32BigEndian(messages.AsSpan(start + 1), at - start - 1);
                (start, at) = (at, at + HeaderBytes);
            }
        }

        return new(messages, count);
    }
}
