using Ccr.Protocol;

namespace Ccr.Runtime.Messaging.Consuming;

/// <summary>Describes the errors of brokers and handlers.</summary>
internal static class ErrorText
{
    /// <summary>
    /// Joins the messages of an error and its inner exceptions. A client's outer message can be the same for a wrong
    /// address and for a wrong password.
    /// </summary>
    public static string Of(Exception error)
    {
        List<string> messages = [];
        for (Exception? cause = error; cause is not null; cause = cause.InnerException)
        {
            if (cause is not AggregateException && Printable.Clause(cause.Message) is var text
                && !messages.Contains(text))
            {
                messages.Add(text);
            }
        }

        return $"{string.Join(": ", messages)}.".ReplaceLineEndings(" ");
    }
}
