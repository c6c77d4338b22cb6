using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Setup;
using Ccr.Protocol;

namespace Ccr.Ccrctl.Commands;

/// <summary>ccrctl sql.</summary>
internal static class SqlCommand
{
    public static Command Create(CommandContext context)
    {
        string engines = string.Join(", ", SetupScripts.ByEngine.Keys);
        Argument<string> engine = new("ENGINE") { Description = engines };
        Option<string?> user = new("--user")
        {
            Description = "the application's role or user, which must exist; for MySQL and MariaDB also NAME@HOST",
            HelpName = "NAME",
        };
        Option<bool> messages = new("--messages") { Description = "with the tables of the inbox and the outbox" };
        Command command = new("sql", "Print the tables, grants and settings that a database needs, as SQL for a DBA")
        {
            engine, user, messages,
        };
        command.SetAction(parse =>
        {
            string typed = parse.GetRequiredValue(engine).Trim(), name = parse.GetValue(user) ?? "";
            string kind = typed.ToLowerInvariant() switch
            {
                "postgres" or "pg" => "postgresql",
                "mssql" => "sqlserver",
                var other => other,
            };
            if (!SetupScripts.ByEngine.TryGetValue(kind, out Func<string, bool, string>? scriptFor))
            {
                throw Wrong(NearestWord.Sentence(
                    $"There is no engine '{typed}'", typed, [.. SetupScripts.ByEngine.Keys], $"write {engines}."));
            }

            if ((kind != "sqlite" && string.IsNullOrWhiteSpace(name)) || name.Any(char.IsControl))
            {
                throw Wrong("Name the application's role or user, with --user NAME.");
            }

            if (parse.GetValue(messages) && kind is "sqlite" or "sqlserver")
            {
                throw Wrong("An inbox and an outbox need PostgreSQL, MariaDB or MySQL: leave --messages out.");
            }

            Print(context, parse, scriptFor(name, parse.GetValue(messages)));
            return ExitCodes.Done;
        });
        return command;
    }

    private static void Print(CommandContext context, ParseResult parse, string script)
    {
        if (context.WantsJson(parse))
        {
            context.Terminal.Json(new JsonObject { ["sql"] = script });
        }
        else
        {
            context.Terminal.Data(script);
        }
    }

    private static CommandFailedException Wrong(string message) => new(ExitCodes.Usage, message);
}
