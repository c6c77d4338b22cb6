<?php

declare(strict_types=1);

namespace Ccr\Laravel;

use Illuminate\Contracts\Http\Kernel;
use Illuminate\Database\Connectors\PostgresConnector;
use Illuminate\Database\Events\ConnectionEstablished;
use Illuminate\Http\Client\Factory;
use Illuminate\Queue\Queue;
use Illuminate\Support\ServiceProvider as BaseProvider;
use LogicException;

/** Laravel's package discovery finds this provider. */
final class ServiceProvider extends BaseProvider
{
    public function register(): void
    {
        Members::check();
        $this->app->singleton('db.transactions', TransactionsManager::class);
        $this->app->bindIf('db.connector.pgsql', PostgresConnector::class);
        $this->app->extend('db.connector.pgsql', fn ($inner) => new Connector($inner));
        $this->callAfterResolving(Factory::class, fn (Factory $http) => $http->globalMiddleware(new Calls()));
    }

    public function boot(): void
    {
        if (!$this->app['db.transactions'] instanceof TransactionsManager) {
            throw new LogicException(
                'Another provider has replaced db.transactions, so ccr/client cannot hold hooks. Remove that binding.'
            );
        }
        foreach ($this->app['db']->getConnections() as $connection) {
            $connection->setTransactionManager($this->app['db.transactions']);
            Connections::guard($connection);
        }
        $this->app['events']->listen(fn (ConnectionEstablished $event) => Connections::guard($event->connection));
        Queue::createPayloadUsing(Jobs::beforePush(...));
        $this->callAfterResolving(Kernel::class, fn ($kernel) => $kernel->prependMiddleware(Middleware::class));
    }
}
