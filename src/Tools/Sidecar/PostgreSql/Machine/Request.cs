namespace Ccr.Sidecar.PostgreSql.Machine;

/// <summary>A message that awaits its response.</summary>
/// <param name="Type">The message's type.</param>
/// <param name="Sender">Who gets the response.</param>
/// <param name="Name">The prepared statement that the message replaces, or null.</param>
/// <param name="Statement">What that name stands for afterwards, or null.</param>
internal readonly record struct Request(
    char Type, Sender Sender, string? Name = null, PreparedStatement? Statement = null)
{
    /// <inheritdoc cref="SqlStatement.IsWork"/>
    public bool IsWork { get; init; }

    /// <summary>In the connection's own session: the statements that the server has yet to complete.</summary>
    public Queue<SqlStatement>? Notes { get; init; }

    /// <summary>For a statement of the sidecar that no script waits for: gets the first column of its rows.</summary>
    public Action<List<string?>>? Read { get; init; }

    public bool IsOfProgram => Sender is Sender.Program or Sender.Part;

    public bool EndsWithReady => Type is Frontend.Query or Frontend.Sync or Frontend.FunctionCall;
}

/// <summary>Who gets the response to a message.</summary>
internal enum Sender
{
    Program,

    /// <summary>A part of the program's Query. The program gets all but ReadyForQuery.</summary>
    Part,

    /// <summary>A message of the sidecar for the program's statement. The program gets only its error.</summary>
    Own,

    /// <summary>The program gets nothing of the response.</summary>
    Sidecar,
}
