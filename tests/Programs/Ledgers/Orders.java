import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.util.ArrayList;

/** Keeps orders in memory. The server handles one request at a time. */
public class Orders {
    public static void main(String[] arguments) throws IOException {
        var rows = new ArrayList<String>();
        var server = HttpServer.create(new InetSocketAddress("127.0.0.1", 8080), 0);
        server.createContext("/orders", exchange -> {
            boolean adds = exchange.getRequestMethod().equals("POST");
            if (adds) {
                rows.add(exchange.getRequestURI().getPath().split("/")[2] + " " + (rows.size() + 1));
            }
            byte[] body = (adds ? "" + rows.size() : String.join("\n", rows)).getBytes();
            exchange.sendResponseHeaders(200, body.length);
            exchange.getResponseBody().write(body);
            exchange.close();
        });
        server.start();
    }
}
