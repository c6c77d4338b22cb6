package ccr;

import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.sql.Connection;
import java.sql.Driver;
import java.sql.DriverManager;
import java.sql.DriverPropertyInfo;
import java.sql.SQLException;
import java.sql.SQLFeatureNotSupportedException;
import java.util.Properties;
import java.util.logging.Logger;
import javax.sql.DataSource;

/** Stands before PostgreSQL's driver in DriverManager, and joins the connections that a transaction opens there. */
final class JoiningDriver implements Driver {
    private static final ThreadLocal<Boolean> IS_IN_POOL = ThreadLocal.withInitial(() -> false);

    private final Driver inner = new org.postgresql.Driver();

    private JoiningDriver() {
    }

    /** DriverManager asks its drivers in the order of their registration. */
    static void register() {
        try {
            DriverManager.registerDriver(new JoiningDriver());
            for (Driver driver : DriverManager.drivers().filter(org.postgresql.Driver.class::isInstance).toList()) {
                DriverManager.deregisterDriver(driver);
                DriverManager.registerDriver(driver);
            }
        } catch (SQLException error) {
            throw new IllegalStateException("Ccr cannot join the connections of DriverManager.", error);
        }
    }

    /** A joined pool sets up a new connection as ordinary work. */
    static Object forwardToPool(DataSource pool, Method method, Object[] arguments) throws Throwable {
        boolean outer = IS_IN_POOL.get();
        IS_IN_POOL.set(true);
        try {
            return Proxies.forward(pool, method, arguments);
        } finally {
            IS_IN_POOL.set(outer);
        }
    }

    @Override
    public Connection connect(String url, Properties info) {
        if (Scope.current() == null || IS_IN_POOL.get()) {
            return null;
        }
        try {
            Connection connection = inner.connect(url, info);
            return connection == null ? null : JoinedConnection.of(connection);
        } catch (SQLException error) {
            return failing(error);
        }
    }

    /** A pool that asks for a URL's driver gets PostgreSQL's own. */
    @Override
    public boolean acceptsURL(String url) {
        return false;
    }

    @Override
    public DriverPropertyInfo[] getPropertyInfo(String url, Properties info) throws SQLException {
        return inner.getPropertyInfo(url, info);
    }

    @Override
    public int getMajorVersion() {
        return inner.getMajorVersion();
    }

    @Override
    public int getMinorVersion() {
        return inner.getMinorVersion();
    }

    @Override
    public boolean jdbcCompliant() {
        return inner.jdbcCompliant();
    }

    @Override
    public Logger getParentLogger() throws SQLFeatureNotSupportedException {
        return inner.getParentLogger();
    }

    /** After an exception, DriverManager would try the next driver, whose connection would not have joined. */
    private static Connection failing(SQLException error) {
        return (Connection) Proxy.newProxyInstance(
            JoiningDriver.class.getClassLoader(),
            new Class<?>[] {Connection.class},
            (proxy, method, arguments) -> switch (method.getName()) {
                case "close" -> null;
                case "equals" -> proxy == arguments[0];
                case "hashCode" -> System.identityHashCode(proxy);
                case "toString" -> error.toString();
                default -> throw error;
            });
    }
}
