<?php

declare(strict_types=1);

namespace Ccr;

/**
 * A connection to the control socket. PHP closes it with this object.
 *
 * @internal
 */
final class Sidecar
{
    public const FAILED = [
        'state' => 'failed',
        'error' => 'No connection to the sidecar at CCR_SOCKET. The transaction did not commit.',
    ];
    public const UNKNOWN = ['state' => 'unknown', 'error' => 'The sidecar is lost. The work may have committed.'];

    /** @var resource|false */
    private $socket;

    /** @param array<string, mixed> $first The fields of the first line. */
    public function __construct(array $first)
    {
        $line = json_encode(['version' => 1] + $first, JSON_THROW_ON_ERROR);
        $this->socket = @stream_socket_client('unix://' . (getenv('CCR_SOCKET') ?: 'ccr.sock'));
        if ($this->socket) {
            stream_set_timeout($this->socket, -1);
            $this->say($line);
        }
    }

    /** Returns false if the line was not sent. */
    public function say(string $line): bool
    {
        return $this->socket && @fwrite($this->socket, "$line\n");
    }

    /**
     * @param array<string, mixed> $ifLost
     * @return array<string, mixed>
     */
    public function read(array $ifLost): array
    {
        return ($this->socket ? json_decode((string) @fgets($this->socket), true) : null) ?? $ifLost;
    }
}
