using Ccr.Databases.Engines.PostgreSql;

namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>The start of a connection: its startup parameters, and the first messages that it gets.</summary>
internal sealed class Greeting(
    Stay stay, Pipeline pipeline, ConnectionSettings settings, OwnTransaction own, Turns turns)
{
    private SessionStart Start => stay.Driver.Start;

    private Dictionary<string, string> Parameters => stay.Driver.Parameters.Values;

    /// <summary>The connection's own session already has its startup parameters.</summary>
    public void BeginAtHome()
    {
        foreach ((string name, string value) in Start.Settings
            .Select(one => (PostgreSqlSyntax.Canonical(one.Key), one.Value))
            .Concat(ReportedParameters.Following.Where(Parameters.ContainsKey)
                .Select(name => (name, Parameters[name]))))
        {
            Add(name, value);
        }

        Greet(error: null);
    }

    /// <summary>Only startup parameters that are not in force need a turn.</summary>
    public void BeginInBranch()
    {
        foreach ((string given, string value) in Start.Settings)
        {
            string name = PostgreSqlSyntax.Canonical(given);
            name = name is "transaction_isolation" or "transaction_read_only" ? $"default_{name}" : name;
            if (Parameters.GetValueOrDefault(name) != (name == SettingSql.ClientEncoding ? EncodingOf(value) : value))
            {
                Add(name, value);
            }
        }

        stay.WantsTurn = !stay.Driver.Startup.Values.IsEmpty;
        if (!stay.WantsTurn)
        {
            Greet(error: null);
        }
    }

    /// <summary>The server reports only changes, and the session may have had these values before.</summary>
    public IEnumerable<Step> Apply()
    {
        string[] shown =
        [
            .. Parameters.Keys.Where(name => stay.Driver.Startup.Values.ContainsKey(PostgreSqlSyntax.Canonical(name))
                || (ConnectionSettings.HasRole(stay.Driver.Startup) && name == "is_superuser")),
        ];
        yield return pipeline.Ask(Sender.Sidecar, [.. turns.Adopt(), .. shown.Select(SettingSql.Show)]);
        foreach ((string name, string? value) in shown.Zip(pipeline.Rows.TakeLast(shown.Length)))
        {
            Parameters[name] = value ?? "";
        }
    }

    /// <param name="error">The error of <see cref="Apply"/>, or null.</param>
    public void Greet(ServerError? error)
    {
        if (error is not null)
        {
            stay.Stop(error.Code, $"A startup parameter was not set: {error.Message}");
        }
        else if (!stay.IsHome && stay.Driver.Parameters.RejectionOfEncoding is { } rejected)
        {
            stay.Refuse(rejected.Code, rejected.Text);
        }

        if (stay.IsClosed)
        {
            return;
        }

        if (!stay.IsHome)
        {
            Parameters[SettingSql.ApplicationName] = Start.Settings.GetValueOrDefault(SettingSql.ApplicationName, "");
        }

        stay.ToProgram.Add(Backend.Authentication, "\0\0\0\0");
        foreach ((string name, string value) in Parameters)
        {
            stay.ToProgram.Add(Backend.ParameterStatus, $"{name}\0{value}\0");
        }

        stay.ToProgram.AddNumbers(Backend.BackendKeyData, Start.ProcessId, (int)Start.CancelKey);
        own.AddReady();
        (stay.Phase, stay.Driver.IsGreeted) = (Phase.Open, true);
    }

    /// <summary>PostgreSQL ignores case and punctuation in the name of an encoding.</summary>
    private static string EncodingOf(string name) =>
        new([.. name.Where(char.IsAsciiLetterOrDigit).Select(char.ToUpperInvariant)]);

    private void Add(string name, string value)
    {
        if (SettingSql.Follows(name))
        {
            settings.Current = stay.Driver.Startup = stay.Driver.Startup.With(name, value);
        }
    }
}
