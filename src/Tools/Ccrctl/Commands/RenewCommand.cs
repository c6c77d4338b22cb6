using System.CommandLine;
using System.Security.Cryptography.X509Certificates;
using Ccr.Transport;

namespace Ccr.Ccrctl.Commands;

/// <summary>Renews a node's certificate in two steps; between them the other nodes learn to trust the next.</summary>
internal static class RenewCommand
{
    public static Command Create(CommandContext context)
    {
        Option<bool> activate = new("--activate")
        {
            Description = "switch to the next certificate; do this when all other nodes trust it",
        };
        Command command = new("renew", "Create the node's next certificate; the current one stays valid")
        {
            activate,
        };
        command.SetAction(parse => NodeCommands.Do(() =>
        {
            TlsFolder tls = NodeCommands.CertificatesOf(context, parse);
            if (parse.GetValue(activate))
            {
                Show(context, parse, tls);
            }
            else
            {
                Begin(context, parse, tls);
            }
        }));
        return command;
    }

    private static void Begin(CommandContext context, ParseResult parse, TlsFolder tls)
    {
        tls.Renewal.Begin(TimeProvider.System.GetUtcNow());
        string file = tls.Renewal.NextCertificate;
        string activate = $"{CommandLine.InvokedAs}{context.DataOption(parse)} node renew --activate";
        using X509Certificate2 next = X509CertificateLoader.LoadCertificateFromFile(file);
        NodeCommands.Tell(context, parse, next, $"""
            The next certificate of {TlsFolder.SubjectOf(next)} is made; the one before it is shown until you say so.
              certificate  {NodeCommands.Shown(file, context.Terminal)}
              SHA-256      {TlsFolder.Fingerprint(next)}
            Copy that file to each other node, and say there: {CommandLine.InvokedAs} node trust FILE
            When all of them trust it, say here: {activate}
            """);
    }

    private static void Show(CommandContext context, ParseResult parse, TlsFolder tls)
    {
        tls.Renewal.Show();
        using X509Certificate2 shown = X509CertificateLoader.LoadCertificateFromFile(tls.NodeCertificate);
        NodeCommands.Tell(context, parse, shown, $"""
            {TlsFolder.SubjectOf(shown)} shows its new certificate from now on; services need not be started again.
              SHA-256      {TlsFolder.Fingerprint(shown)}
            """);
    }
}
