<?php

declare(strict_types=1);

namespace Ccr;

use Ccr\Laravel\Connections;
use LogicException;
use Throwable;

/** Transactions across databases and services, through Ccr's sidecar. */
final class Ccr
{
    public const HEADER = 'ccr-transaction';

    /**
     * Runs the work in a transaction, and again after a conflict. Inside a transaction, it is a part of that one.
     *
     * @template T
     * @param callable(): T $work
     * @param array{timeoutMs?: int, isolation?: string, retries?: int, traceparent?: string} $options
     * @return T
     * @throws TransactionException
     */
    public static function run(callable $work, array $options = []): mixed
    {
        if (self::token() !== null) {
            return $work();
        }
        if (Connections::areInTransaction()) {
            throw new LogicException('Ccr::run cannot begin inside DB::transaction.');
        }
        $sidecar = new Sidecar($options);
        [$reply, $result, $cause] = [$sidecar->read(Sidecar::FAILED), null, null];
        while ($reply['state'] === 'open') {
            $scope = new Scope($reply['token'], $reply['id']);
            [$result, $cause] = self::attempt($scope, $work);
            $mayCommit = $sidecar->say($cause ? 'rollback' : 'commit') && !$cause;
            $reply = $sidecar->read(($mayCommit ? Sidecar::UNKNOWN : Sidecar::FAILED) + ['id' => $reply['id']]);
            $scope->settle($reply['state'] === 'open' ? Outcome::Failed : Outcome::from($reply['state']));
        }
        return $reply['state'] === 'committed' ? $result : throw new TransactionException($reply, $cause);
    }

    /** The current transaction's token. After the response, this waits for the outcome. */
    public static function token(): ?string
    {
        return Scope::current()?->awaitToken();
    }

    /** Runs the hook after the real commit, or at once outside a transaction. */
    public static function afterCommit(callable $hook): void
    {
        if ($scope = Scope::current()) {
            $scope->on(Outcome::Committed, $hook);
        } else {
            $hook();
        }
    }

    /** Runs the hook after the real rollback. Outside a transaction, it never runs. */
    public static function afterRollback(callable $hook): void
    {
        Scope::current()?->on(Outcome::Failed, $hook);
    }

    /**
     * Calls the hook after each attempt of a run, and each request with a token. Register it in a provider's boot.
     *
     * @param callable(Outcome): mixed $hook
     */
    public static function onEnded(callable $hook): void
    {
        Scope::$endedHooks[] = $hook;
    }

    /** @return array{mixed, ?Throwable} */
    private static function attempt(Scope $scope, callable $work): array
    {
        try {
            Scope::enter($scope);
            $result = $work();
            if (Connections::areInTransaction()) {
                throw new LogicException('The work of Ccr::run has not ended its DB::beginTransaction.');
            }
            return [$result, null];
        } catch (Throwable $cause) {
            return [null, $cause];
        } finally {
            Connections::rollBack();
            Scope::enter(null);
        }
    }
}
