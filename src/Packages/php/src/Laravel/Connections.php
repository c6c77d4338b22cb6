<?php

declare(strict_types=1);

namespace Ccr\Laravel;

use Ccr\Scope;
use Illuminate\Database\Connection;
use Illuminate\Support\Facades\DB;
use LogicException;
use PDO;
use PDOException;
use Throwable;

/**
 * Moves the program's connections into a transaction, and out of it.
 *
 * @internal
 */
final class Connections
{
    /** The threads of a server such as FrankenPHP share their environment, so the token cannot be put there. */
    public const COVERS_ALL_DRIVERS = !PHP_ZTS;

    private static ?string $ownOptions = null;

    public static function move(?string $token): void
    {
        self::joinAtLogin($token);
        foreach (self::ofPostgreSql() as $connection) {
            $direct = method_exists($connection, 'getRawDirectPdo') ? $connection->getRawDirectPdo() : null;
            try {
                foreach ([$connection->getRawPdo(), $connection->getRawReadPdo(), $direct] as $pdo) {
                    if ($pdo instanceof PDO) {
                        self::join($pdo, $token);
                    }
                }
            } catch (PDOException) {
                // The next use connects again, and Connector then reports the error.
                $connection->disconnect();
            }
        }
    }

    public static function join(PDO $pdo, ?string $token): void
    {
        if ($pdo->exec("SET ccr_transaction = '$token'") === false) {
            throw new PDOException($pdo->errorInfo()[2]);
        }
    }

    /** Makes each new connection of libpq join, also one that Laravel does not know, as of pg_connect or new PDO. */
    public static function joinAtLogin(?string $token): void
    {
        if (!self::COVERS_ALL_DRIVERS) {
            return;
        }
        if ($token !== null) {
            self::$ownOptions ??= (string) getenv('PGOPTIONS', true);
            putenv('PGOPTIONS=' . self::$ownOptions . " -c ccr.token=$token");
        } elseif (self::$ownOptions !== null) {
            putenv(self::$ownOptions === '' ? 'PGOPTIONS' : 'PGOPTIONS=' . self::$ownOptions);
            self::$ownOptions = null;
        }
    }

    /** Makes a connection to another kind of database fail in a transaction, where it would commit by itself. */
    public static function guard(Connection $connection): void
    {
        if ($connection->getDriverName() !== 'pgsql') {
            $connection->beforeExecuting(static function ($query, $bindings, Connection $used): void {
                if (Scope::current()?->awaitToken() !== null) {
                    throw new LogicException(
                        "The connection {$used->getName()} is not one to PostgreSQL, so it cannot join a transaction. "
                        . 'Use it in Ccr::afterCommit.'
                    );
                }
            });
        }
    }

    /** Returns true if the connection takes part in the current transaction. */
    public static function isJoined(Connection $connection): bool
    {
        try {
            $connection->reconnectIfMissingConnection();
            return $connection->getDriverName() === 'pgsql' && $connection->getPdo() instanceof PDO;
        } catch (PDOException) {
            return false;
        }
    }

    public static function areInTransaction(): bool
    {
        return array_filter(self::ofPostgreSql(), fn ($connection) => $connection->transactionLevel() > 0) !== [];
    }

    /** Ends the transactions of Laravel that failed work has left open. */
    public static function rollBack(): void
    {
        foreach (self::ofPostgreSql() as $connection) {
            try {
                $connection->rollBack(0);
            } catch (Throwable) {
                $connection->disconnect();
            }
        }
    }

    /** @return array<Connection> */
    private static function ofPostgreSql(): array
    {
        return array_filter(DB::getConnections(), fn ($connection) => $connection->getDriverName() === 'pgsql');
    }
}
