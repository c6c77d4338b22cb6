using Ccr.Client;

namespace Ccr.Resources.Xa;

/// <summary>Adds Ccr's explanation to the error of a driver.</summary>
internal static class DriverErrors
{
    /// <summary>Extends the message in place. Programs catch the driver's type, so it cannot be wrapped.</summary>
    public static void Append(Exception error, string text) =>
        DotNetNames.Message.SetValue(error, $"{error.Message}\n{text}");
}
