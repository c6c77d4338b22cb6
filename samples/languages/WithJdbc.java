// JDBC connects with the token as its user. Usage: ccr-sidecar run -- java -cp postgresql.jar WithJdbc.java ID
// A service takes the token from the header ccr-transaction instead.
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.List;

class WithJdbc {
    public static void main(String[] args) throws SQLException {
        String sidecar = "jdbc:postgresql://127.0.0.1:" + System.getenv("PGPORT") + "/";
        String token = System.getenv("CCR_TOKEN");
        for (String database : List.of("orders", "stock")) {
            try (Connection db = DriverManager.getConnection(sidecar + database, token, "");
                 PreparedStatement insert = db.prepareStatement("INSERT INTO ledger (id) VALUES (?)")) {
                insert.setString(1, args[0]);
                insert.executeUpdate();
            }
        }
    }
}
