<?php

declare(strict_types=1);

namespace Ccr\Laravel;

use Ccr\Ccr;
use Ccr\Scope;
use Ccr\Sidecar;
use Closure;
use Illuminate\Http\Request;
use Symfony\Component\HttpFoundation\Response;
use Symfony\Component\HttpFoundation\StreamedResponse;

/**
 * Runs a request with a token in its caller's transaction.
 *
 * @internal
 */
final class Middleware
{
    private static bool $finishesAtExit = false;

    public function handle(Request $request, Closure $next): Response
    {
        Scope::enter(null); // A worker of Octane still has the scope of its last request.
        $token = $request->header(Ccr::HEADER, $request->hasHeader('ccr-message') ? '' : null); // A message needs one.
        if ($token === null) {
            return $next($request);
        }
        if (!preg_match('/\A[\w-]+\z/', $token)) {
            return new Response('The header ' . Ccr::HEADER . ' is not a token.', 400);
        }
        $watcher = new Sidecar(['watch' => $token]);
        $reply = $watcher->read(Sidecar::FAILED);
        if ($reply['state'] !== 'watching') {
            return new Response($reply['error'], 500, ['Content-Type' => 'text/plain']);
        }
        if (!self::$finishesAtExit) {
            self::$finishesAtExit = true;
            register_shutdown_function($this->terminate(...)); // A handler that calls exit skips terminate.
        }
        Scope::enter($scope = new Scope($token, $request->header(Ccr::HEADER . '-id'), $watcher));
        return self::mark($next($request), $scope);
    }

    public function terminate(): void
    {
        if (Scope::current()?->isRequest()) {
            Connections::rollBack();
            Scope::current()->finish();
        }
    }

    private static function mark(Response $response, Scope $scope): Response
    {
        if (Connections::COVERS_ALL_DRIVERS) {
            $response->headers->set(Ccr::HEADER, 'joined');
        }
        if ($scope->hasHooks() || $response instanceof StreamedResponse) {
            // The sidecar can then tell why a further request of this transaction finds no worker.
            $response->headers->set('ccr-worker', 'waiting');
        }

        // The response must end while this process waits for the outcome, also without PHP-FPM.
        $response->headers->set('Connection', 'close');
        $content = $response->getContent();
        if (is_string($content) && !$response->isEmpty() && !$response->headers->has('Content-Length')) {
            $response->headers->set('Content-Length', (string) strlen($content));
        }
        return $response;
    }
}
