// The first argument names the program. The class of each program describes its other arguments.
using Ccr.InternalsApp.DatabaseAttack;
using Ccr.InternalsApp.Embedded;

Func<string[], Task> program = args[0] switch
{
    "database-attack" => DatabaseAttackProgram.RunAsync,
    "embedded" => EmbeddedProgram.RunAsync,
    _ => throw new ArgumentException($"There is no program {args[0]}."),
};
await program(args[1..]);
