<?php

declare(strict_types=1);

namespace Ccr\Laravel;

use Ccr\Scope;
use Illuminate\Database\Connectors\ConnectorInterface;
use PDO;

/**
 * Joins each connection that Laravel opens in a transaction.
 *
 * @internal
 */
final class Connector implements ConnectorInterface
{
    public function __construct(private readonly ConnectorInterface $inner)
    {
    }

    public function connect(array $config): PDO
    {
        // A persistent connection would take its transaction into the next request.
        $config['options'][PDO::ATTR_PERSISTENT] = false;
        $token = Scope::current()?->awaitToken();

        // The connection gets its settings in its own session, where no rollback can take them.
        Connections::joinAtLogin(null);
        try {
            $pdo = $this->inner->connect($config);
        } finally {
            Connections::joinAtLogin($token);
        }
        if ($token !== null) {
            Connections::join($pdo, $token);
        }
        return $pdo;
    }
}
