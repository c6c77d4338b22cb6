using System.CommandLine;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using Ccr.Client;
using Ccr.Client.Settings;
using Ccr.Protocol;
using Ccr.Protocol.Names;
using Ccr.Transport;

namespace Ccr.Ccrctl.Commands;

/// <summary>
/// What concerns a node as a whole: by which certificate others know it, whose it trusts (SEM-23), and its reset.
/// </summary>
internal static class NodeCommands
{
    public static Command Create(CommandContext context) => new("node", "Manage the node's certificates, trusted nodes "
        + "and log")
    {
        Init(context), Trust(context), Distrust(context), RenewCommand.Create(context), Certificates(context),
        HeuristicCommands.ResetNode(context), NewLogCommand.Create(context),
        PromisesCommand.Create(context), KeptCommand.Create(context),
    };

    /// <summary>The node's certificates; who may not look into its folder is told that, not "none".</summary>
    internal static TlsFolder CertificatesOf(CommandContext context, ParseResult parse)
    {
        TlsFolder tls = context.Node(parse).Tls;
        try
        {
            _ = File.GetAttributes(tls.NodeCertificate);
        }
        catch (Exception none) when (none is FileNotFoundException or DirectoryNotFoundException)
        {
            // Then there are none.
        }

        return !tls.IsShared ? tls : throw new IOException(
            $"This node has a shared certificate, {Path.Combine(tls.Root, "tls.crt")}. To renew it or to change whom "
            + "it trusts, replace the files there.");
    }

    /// <summary>Says what was done, or gives the certificate to programs.</summary>
    internal static void Tell(CommandContext context, ParseResult parse, X509Certificate2 certificate, string words)
    {
        if (context.WantsJson(parse))
        {
            context.Terminal.Json(Describe(certificate));
        }
        else
        {
            context.Terminal.Sentences(words);
        }
    }

    /// <summary>What cannot be done becomes one sentence and an exit code.</summary>
    internal static int Do(Action act)
    {
        try
        {
            act();
            return ExitCodes.Done;
        }
        catch (IOException failed)
        {
            throw new CommandFailedException(ExitCodes.Refused, failed.Message);
        }
        catch (CryptographicException unable)
        {
            throw new CommandFailedException(
                ExitCodes.Refused,
                $"This system cannot create or use the node's keys (ECDSA P-256): {Printable.Clause(unable.Message)}.");
        }
        catch (UnauthorizedAccessException denied)
        {
            throw new CommandFailedException(
                ExitCodes.Refused, $"{denied.Message} Run this as the user of the node's services.");
        }
    }

    /// <summary>
    /// A path relative to the working directory, unless that is the root. A terminal also gets the full path of a file
    /// outside the working directory.
    /// </summary>
    internal static string Shown(string path, Terminal terminal)
    {
        string relative = Path.GetRelativePath(".", path);
        return Directory.GetParent(Directory.GetCurrentDirectory()) is null ? path
            : terminal.DrawsTables && relative.StartsWith("..", StringComparison.Ordinal) ? Path.GetFullPath(path)
            : relative;
    }

    private static Command Init(CommandContext context)
    {
        Argument<string> name = NameArgument("the node's name, as its services use it");
        Option<string?> group = new("--group")
        {
            Description = "members of this group may run applications that reach Servers on other nodes",
            HelpName = "GROUP",
        };
        Command command = new("init", "Create the node's certificates; it uses TLS from its next start")
        {
            name, group,
        };
        command.SetAction(parse => Do(() =>
        {
            NodeName node = NameOf(parse, name);
            NodeLayout layout = context.Node(parse);
            if (!Directory.Exists(layout.Root))
            {
                layout.CreateRoot();
                FolderOwner.Take(layout.Root);
            }

            TlsFolder tls = layout.Tls;
            tls.Create(node, parse.GetValue(group), TimeProvider.System.GetUtcNow());
            using X509Certificate2 certificate = X509CertificateLoader.LoadCertificateFromFile(tls.NodeCertificate);
            Tell(context, parse, certificate, $"""
                {node} speaks TLS from the next start of its services on, and with trusted nodes alone.
                  certificate  {Shown(tls.NodeCertificate, context.Terminal)}
                  SHA-256      {TlsFolder.Fingerprint(certificate)}
                Copy that file to each other node, and say there: {CommandLine.InvokedAs} node trust FILE
                """);
        }));
        return command;
    }

    private static Command Trust(CommandContext context)
    {
        Argument<string> file = new("FILE") { Description = "the certificate (node.crt) of another node" };
        Option<bool> alone = new("--alone")
        {
            Description = "stop trusting the certificate that this one renews; otherwise it is trusted until it "
                + "expires",
        };
        Command command = new("trust", "Trust another node; no restart is needed")
        {
            file, alone,
        };
        command.SetAction(parse => Do(() =>
        {
            using X509Certificate2 certificate = CertificatesOf(context, parse).Trust(
                TypedPath.Expand(parse.GetRequiredValue(file)), parse.GetValue(alone));
            Tell(context, parse, certificate, $"""
                {TlsFolder.SubjectOf(certificate)} is trusted. Compare with what it printed there:
                  SHA-256      {TlsFolder.Fingerprint(certificate)}
                """);
        }));
        return command;
    }

    private static Command Distrust(CommandContext context)
    {
        Argument<string> name = NameArgument("the node");
        Command command = new("distrust", "Stop trusting a node, and close its connections") { name };
        command.SetAction(parse => Do(() =>
        {
            NodeName node = NameOf(parse, name);
            if (!CertificatesOf(context, parse).Distrust(node))
            {
                throw new CommandFailedException(ExitCodes.Refused, $"{node} was not trusted.");
            }

            context.Terminal.Output.WriteLine(
                $"{node} is not trusted any more: its connections end, and those of applications on it.");
        }));
        return command;
    }

    private static Command Certificates(CommandContext context)
    {
        Command command = new("certificates", "Show the node's certificate, and those of the nodes that it trusts");
        command.SetAction(parse => Do(() =>
        {
            TlsFolder tls = CertificatesOf(context, parse);
            (string What, X509Certificate2 Certificate)[] all =
            [
                .. Own(tls.NodeCertificate, "itself"), .. Own(tls.Renewal.NextCertificate, "itself, next"),
                .. tls.TrustedNodes().Select(one => ("trusted", one)),
            ];
            if (context.WantsJson(parse))
            {
                context.Terminal.Json(new JsonArray([.. all.Select(one => Describe(one.Certificate))]));
                return;
            }

            context.Terminal.Table(
                ["node", "", "valid until", "SHA-256"],
                all.Select(one => new[]
                {
                    $"{TlsFolder.SubjectOf(one.Certificate)}", one.What, $"{one.Certificate.NotAfter:yyyy-MM-dd}",
                    TlsFolder.Fingerprint(one.Certificate),
                }),
                $"This node has no certificates: '{CommandLine.InvokedAs}{context.DataOption(parse)} node init NAME' "
                + "creates them.");
            foreach (string warning in CertificateEnds.Warnings(tls, TimeProvider.System.GetUtcNow()))
            {
                context.Terminal.Error.WriteLine(warning);
            }
        }));
        return command;
    }

    private static IEnumerable<(string What, X509Certificate2 Certificate)> Own(string file, string what) =>
        File.Exists(file) ? [(what, X509CertificateLoader.LoadCertificateFromFile(file))] : [];

    private static JsonObject Describe(X509Certificate2 certificate) => new()
    {
        ["node"] = TlsFolder.SubjectOf(certificate)?.Value,
        ["sha256"] = TlsFolder.Fingerprint(certificate),
        ["validUntil"] = $"{certificate.NotAfter.ToUniversalTime():yyyy-MM-ddTHH:mm:ssZ}",
    };

    private static Argument<string> NameArgument(string description) => new("NAME") { Description = description };

    private static NodeName NameOf(ParseResult parse, Argument<string> argument)
    {
        string text = parse.GetRequiredValue(argument);
        return NodeName.TryParse(text, out NodeName node) ? node : throw new CommandFailedException(
            ExitCodes.Usage, $"'{text}' is not a node name: use 1 to 24 characters of a-z, 0-9 and '-'.");
    }
}
