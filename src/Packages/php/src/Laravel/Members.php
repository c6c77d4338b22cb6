<?php

declare(strict_types=1);

namespace Ccr\Laravel;

use Composer\InstalledVersions;
use Illuminate\Database\Connection;
use Illuminate\Database\DatabaseTransactionsManager;
use Illuminate\Database\Events\ConnectionEstablished;
use Illuminate\Http\Client\Factory;
use Illuminate\Queue\DatabaseQueue;
use Illuminate\Queue\Queue;
use LogicException;

/**
 * Checks what the package relies on. Without it, work could commit by itself.
 *
 * @internal
 */
final class Members
{
    private const NEEDED = [
        Connection::class => ['getRawPdo', 'getRawReadPdo', 'beforeExecuting', 'reconnectIfMissingConnection'],
        ConnectionEstablished::class => ['connection'],
        DatabaseTransactionsManager::class => ['addCallback'],
        DatabaseQueue::class => ['getDatabase'],
        Factory::class => ['globalMiddleware'],
        Queue::class => ['createPayloadUsing', 'dispatchAfterCommit', 'enqueueUsing'],
    ];

    /** These packages speak PostgreSQL's protocol themselves, or keep connections that outlive a transaction. */
    private const OTHER_DRIVERS = ['amphp/postgres', 'cycle/database', 'doctrine/orm', 'voryx/pgasync'];

    public static function check(): void
    {
        foreach (self::NEEDED as $class => $names) {
            foreach ($names as $name) {
                if (!method_exists($class, $name) && !property_exists($class, $name)) {
                    throw new LogicException(
                        "ccr/client needs $class::$name, which this version of Laravel lacks. Update ccr/client."
                    );
                }
            }
        }
        foreach (self::OTHER_DRIVERS as $package) {
            if (InstalledVersions::isInstalled($package, false)) {
                throw new LogicException(
                    "ccr/client cannot join the connections of $package, whose work would commit by itself. "
                    . "Use Laravel's connections, and remove that package."
                );
            }
        }
    }
}
