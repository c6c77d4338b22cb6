package ccr;

import java.lang.reflect.Method;
import java.sql.Connection;
import java.sql.DatabaseMetaData;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.Set;

/** One checkout. Before each use it moves into the thread's transaction, and it leaves before the pool gets it. */
final class JoinedConnection {
    /** These methods of a connection start no work, and another thread may call some of them. */
    private static final Set<String> PASSIVE = Set.of(
        "commit", "rollback", "abort", "cancelQuery", "isClosed", "isWrapperFor", "getAutoCommit", "setAutoCommit",
        "isReadOnly", "setReadOnly", "getWarnings", "clearWarnings", "getHoldability", "setHoldability");

    private final Connection pooled;
    private final Connection proxy;
    private DriverSession session;

    /** The connection is closed, or it is another JoinedConnection behind a routing data source. */
    private volatile boolean onlyForwards;

    private JoinedConnection(Connection pooled) {
        this.pooled = pooled;
        proxy = (Connection) Proxies.of(pooled, (self, method, arguments) -> invoke(method, arguments));
    }

    static Connection of(Connection pooled) {
        return new JoinedConnection(pooled).proxy;
    }

    private Object invoke(Method method, Object[] arguments) throws Throwable {
        String name = method.getName();
        if (name.equals("close")) {
            close();
            return null;
        }
        if (name.equals("isWrapperFor") && arguments[0] == JoinedConnection.class) {
            return true;
        }
        if (name.equals("unwrap") && arguments[0] == Connection.class) {
            return proxy;
        }
        if (!PASSIVE.contains(name) && !staysLazy(name)) {
            follow();
        }
        if (name.equals("commit") && Libraries.SPRING_TRANSACTIONS && Scope.current() != null) {
            SpringHooks.takeLateHooks();
        }
        Object result = Proxies.forward(pooled, method, arguments);
        return name.equals("unwrap") ? result : wrap(result, null);
    }

    /** Spring's lazy proxy chooses its database at the first statement, and a join would make it choose now. */
    private boolean staysLazy(String name) {
        return session == null && name.endsWith("TransactionIsolation")
            && Libraries.isA(pooled, "org.springframework.jdbc.datasource.ConnectionProxy");
    }

    /** Each way back to the connection must lead to the proxy, or its close would return a joined connection. */
    private Object wrap(Object result, Statement parent) {
        boolean leadsBack = result instanceof Statement || result instanceof DatabaseMetaData
            || result instanceof ResultSet && session != null;
        return !leadsBack ? result : Proxies.of(result, (self, method, arguments) -> {
            String name = method.getName();
            if (name.equals("getConnection")) {
                return proxy;
            }
            if (name.equals("getStatement") && parent != null) {
                return parent;
            }
            if (name.startsWith("execute") || result instanceof DatabaseMetaData
                    || result instanceof Statement && (name.endsWith("MetaData") || name.equals("unwrap"))) {
                follow();
            }
            Object inner = Proxies.forward(result, method, arguments);
            return name.equals("unwrap") ? inner : wrap(inner, self instanceof Statement own ? own : null);
        });
    }

    private void follow() throws SQLException {
        String token = Ccr.token();
        if (onlyForwards || session == null && token == null) {
            return;
        }
        if (session == null) {
            if (pooled.isWrapperFor(JoinedConnection.class)) {
                onlyForwards = true;
                return;
            }
            if (!Drivers.hasJdbc() || !DriverSession.isBehind(pooled)) {
                throw new SQLException("A transaction of Ccr can use only PostgreSQL through the sidecar, and not "
                    + pooled.getMetaData().getDriverName() + ". Use that database before or after it.", "0A000");
            }
            session = new DriverSession(pooled);
        }
        session.moveTo(token);
    }

    private void close() throws SQLException {
        boolean leaves = !onlyForwards && session != null && session.isJoined();
        onlyForwards = true;
        try (pooled) {
            if (leaves) {
                leave();
            }
        }
    }

    private void leave() throws SQLException {
        try {
            session.leave();
        } catch (SQLException error) {
            Scope.LOG.log(System.Logger.Level.DEBUG, "A connection could not leave its transaction.", error);
            pooled.abort(Runnable::run);
        }
    }
}
