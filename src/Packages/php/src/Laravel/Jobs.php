<?php

declare(strict_types=1);

namespace Ccr\Laravel;

use Ccr\Ccr;
use Ccr\Scope;
use Closure;
use Illuminate\Bus\UniqueLock;
use Illuminate\Contracts\Cache\Repository;
use Illuminate\Contracts\Queue\ShouldBeUnique;
use Illuminate\Queue\DatabaseQueue;
use Illuminate\Queue\Queue;
use Illuminate\Queue\SyncQueue;
use ReflectionFunction;
use ReflectionProperty;
use WeakMap;

/**
 * A job in a table of a joined database is a part of the transaction. Any other job waits for the real commit, because
 * it would not see the transaction's rows, and could not be taken back.
 *
 * @internal
 */
final class Jobs
{
    /** @var ?WeakMap<Queue, array{?bool}> Each queue's own setting after_commit. */
    private static ?WeakMap $settings = null;

    /** Laravel calls this for each job's payload, just before the queue reads its setting after_commit. */
    public static function beforePush(?string $connection, mixed $name, array $payload): array
    {
        if ($connection === null || (self::$settings === null && Scope::current() === null)) {
            return [];
        }
        $queue = app('queue')->connected($connection) ? app('queue')->connection($connection) : null;
        if ($queue instanceof Queue && !$queue instanceof SyncQueue) {
            $setting = new ReflectionProperty(Queue::class, 'dispatchAfterCommit');
            self::$settings ??= new WeakMap();
            self::$settings[$queue] ??= [$setting->getValue($queue)];
            $holds = Scope::current() !== null && !self::isJoined($queue);
            $setting->setValue($queue, $holds ?: self::$settings[$queue][0]);
            self::freeLockAtRollback($payload['data']['command'] ?? null);
        }
        return [];
    }

    /** Returns true for the callback with which the database queue inserts a job after Laravel's commit. */
    public static function writesToJoinedTable(callable $callback): bool
    {
        return $callback instanceof Closure && self::isJoined((new ReflectionFunction($callback))->getClosureThis());
    }

    /** The lock would make the retry's job a duplicate. Laravel frees it only for after_commit, and from version 12. */
    private static function freeLockAtRollback(mixed $job): void
    {
        if ($job instanceof ShouldBeUnique) {
            Ccr::afterRollback(fn () => (new UniqueLock(app(Repository::class)))->release($job));
        }
    }

    private static function isJoined(?object $queue): bool
    {
        return $queue instanceof DatabaseQueue && Connections::isJoined($queue->getDatabase());
    }
}
