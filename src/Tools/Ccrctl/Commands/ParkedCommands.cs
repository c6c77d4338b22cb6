using System.CommandLine;
using System.Text.Json.Nodes;
using Ccr.Ccrctl.Store;
using Ccr.Messaging;
using Ccr.Runtime.Messaging.Consuming;
using RabbitMQ.Client;
using RabbitMQ.Client.Exceptions;

namespace Ccr.Ccrctl.Commands;

/// <summary>
/// ccrctl parked: the error queue of a RabbitMQ consumer. No command lists its messages, because a quorum queue counts
/// each look at a message towards its delivery limit.
/// </summary>
internal sealed class ParkedCommands(CommandContext context)
{
    private readonly Argument<string> _queue = new("QUEUE") { Description = "the consumer's queue" };
    private readonly Option<string> _broker = new("--broker")
    {
        Description = $"RabbitMQ's amqp:// or amqps:// URL, or '{StoreOptions.VariablePrefix}NAME' for a variable's "
            + "value",
        HelpName = "URL",
        Required = true,
    };

    private readonly Option<string?> _errorQueue = new("--error-queue")
    {
        Description = "the error queue, if it is not QUEUE.error",
        HelpName = "NAME",
    };

    public Command Create() => new("parked", "Count a RabbitMQ consumer's parked messages, or move them back")
    {
        Create("count", "Count the messages of the error queue", moves: false),
        Create("requeue", "Move the messages of the error queue back to their queues", moves: true),
    };

    private Command Create(string verb, string description, bool moves)
    {
        Command command = new(verb, description) { _queue, _broker, _errorQueue };
        command.SetAction(async (parse, cancel) =>
        {
            string queue = parse.GetRequiredValue(_queue);
            string errorQueue = parse.GetValue(_errorQueue) ?? ParkedMessages.ErrorQueueOf(queue);
            if (queue.Length == 0 || errorQueue.Length == 0 || errorQueue == queue)
            {
                throw new CommandFailedException(ExitCodes.Usage, "The queue and the error queue need two names.");
            }

            long count = await RunAsync(new(FactoryOf(parse), queue, errorQueue), moves, cancel)
                ?? throw new CommandFailedException(
                    ExitCodes.Refused,
                    $"RabbitMQ has no queue {errorQueue}. Its consumer creates it. If that has run, check the name and "
                    + "the virtual host.");
            if (context.WantsJson(parse))
            {
                context.Terminal.Json(new JsonObject { ["errorQueue"] = errorQueue, ["count"] = count });
            }
            else
            {
                string messages = count == 1 ? "1 message" : $"{count} messages";
                context.Terminal.Line(moves ? $"Moved {messages} back." : $"{errorQueue} has {messages}.");
            }

            return ExitCodes.Done;
        });
        return command;
    }

    /// <summary>Returns the counted or moved messages, or null if the error queue is missing.</summary>
    private static async Task<long?> RunAsync(ParkedMessages parked, bool moves, CancellationToken cancel)
    {
        try
        {
            uint? count = await parked.CountAsync(cancel);
            return moves && count > 0 ? await parked.RequeueAsync(cancel) : count;
        }
        catch (Exception e) when (e is not IOException or BrokerUnreachableException && !cancel.IsCancellationRequested)
        {
            throw new CommandFailedException(
                e is OperationInterruptedException ? ExitCodes.Refused : ExitCodes.Unreachable,
                $"The request to RabbitMQ has failed: {ErrorText.Of(e)}", e);
        }
    }

    /// <summary>No error repeats the URL, which has a password.</summary>
    private ConnectionFactory FactoryOf(ParseResult parse)
    {
        string? url = parse.GetRequiredValue(_broker);
        if (StoreOptions.VariableIn(url) is { } variable)
        {
            url = context.Terminal.Variable(variable) is [_, ..] value ? value
                : throw new CommandFailedException(
                    ExitCodes.Usage, $"The variable {variable} is not set: export it with the broker's URL.");
        }

        try
        {
            return BrokerConnection.FactoryOf(new Uri(url));
        }
        catch (Exception e) when (e is UriFormatException or ArgumentException)
        {
            throw new CommandFailedException(
                ExitCodes.Usage, "--broker needs a URL such as amqp://user:password@host:5672/vhost.");
        }
    }
}
