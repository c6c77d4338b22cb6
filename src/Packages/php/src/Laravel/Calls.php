<?php

declare(strict_types=1);

namespace Ccr\Laravel;

use Ccr\Ccr;
use Closure;
use Psr\Http\Message\RequestInterface;

/**
 * A middleware of Guzzle that gives the token to each request for the sidecar. It also sees those of redirects.
 *
 * @internal
 */
final class Calls
{
    public function __invoke(callable $next): Closure
    {
        return function (RequestInterface $request, array $options) use ($next) {
            $calls = parse_url(getenv('CCR_CALLS') ?: 'http://127.0.0.1:3500');
            $address = $request->getUri();
            return [$address->getHost(), $address->getPort()] === [$calls['host'], $calls['port'] ?? null]
                ? $next($request->withHeader(Ccr::HEADER, Ccr::token() ?? 'none'), ['proxy' => ''] + $options)
                : $next($request, $options);
        };
    }
}
