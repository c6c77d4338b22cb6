import module java.base;
import module jdk.httpserver;

/** The shop's interface on virtual threads, a large download, and writes to the file "data". It needs Java 25. */
public class VirtualOrders {
    private static final int EXPORTED_ROWS = 40_960;

    private final List<String> rows = new ArrayList<>();

    void main() throws IOException {
        System.setProperty("sun.net.httpserver.nodelay", "true");
        var server = HttpServer.create(new InetSocketAddress("127.0.0.1", 8080), 0);
        server.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
        server.createContext("/orders", exchange -> answer(exchange, order(exchange.getRequestURI().getPath())));
        server.createContext("/export", this::export);
        server.createContext("/append", exchange -> {
            Files.writeString(Path.of("data"), UUID.randomUUID().toString(), StandardOpenOption.APPEND);
            answer(exchange, "ok");
        });
        server.createContext("/overwrite", exchange -> {
            try (var file = new RandomAccessFile("data", "rw")) {
                file.seek(ThreadLocalRandom.current().nextLong(file.length() - 100));
                file.write(UUID.randomUUID().toString().getBytes());
            }
            answer(exchange, "ok");
        });
        server.start();
    }

    private synchronized String order(String path) {
        if (path.equals("/orders")) {
            return String.join("", rows);
        }
        rows.add(path.split("/")[2] + " " + (rows.size() + 1) + "\n");
        return "" + rows.size();
    }

    private void export(HttpExchange exchange) throws IOException {
        exchange.sendResponseHeaders(200, 0);
        try (var body = exchange.getResponseBody()) {
            for (int row = 0; row < EXPORTED_ROWS; row++) {
                body.write("%01023d\n".formatted(row).getBytes());
            }
        }
    }

    private static void answer(HttpExchange exchange, String text) throws IOException {
        exchange.sendResponseHeaders(200, text.length());
        try (var body = exchange.getResponseBody()) {
            body.write(text.getBytes());
        }
    }
}
