package ccr;

import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.Arrays;
import java.util.List;
import javax.sql.DataSource;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.ProxyMethodInvocation;
import org.springframework.aop.framework.AopConfigException;
import org.springframework.aop.framework.ProxyFactory;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.BeanFactoryAware;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.beans.factory.config.BeanPostProcessor;
import org.springframework.beans.factory.config.SingletonBeanRegistry;
import org.springframework.core.PriorityOrdered;

/** Wraps data sources, transaction managers and HTTP clients. A data source that it misses stops the start. */
final class SpringBeans implements BeanPostProcessor, PriorityOrdered, BeanFactoryAware, SmartInitializingSingleton {
    /** The beans that work on the result of their getDataSource. */
    private static final List<String> USERS = List.of(
        "org.springframework.jdbc.support.JdbcAccessor",
        "org.springframework.jdbc.datasource.DataSourceTransactionManager",
        "org.springframework.orm.jpa.AbstractEntityManagerFactoryBean");

    private static final String NAMED_PARAMETERS =
        "org.springframework.jdbc.core.namedparam.NamedParameterJdbcOperations";

    private SingletonBeanRegistry singletons;

    /** Priority makes this processor exist before the others, which may need a data source. */
    @Override
    public int getOrder() {
        return LOWEST_PRECEDENCE;
    }

    @Override
    public void setBeanFactory(BeanFactory factory) {
        singletons = (SingletonBeanRegistry) factory;
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
        return bean;
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
        Object user = Libraries.isA(bean, NAMED_PARAMETERS)
            ? Libraries.call(bean, NAMED_PARAMETERS, "getJdbcOperations")
            : bean;
        USERS.stream().filter(type -> Libraries.isA(user, type))
            .forEach(type -> requireJoined(name, (DataSource) Libraries.call(user, type, "getDataSource")));
        Jpa.noteIfFactory(bean);

        // A transaction manager recognizes this proxy by its class, and works on the data source behind it.
        if (bean instanceof DataSource pool
                && !Libraries.isA(bean, "org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy")) {
            Drivers.noteJoinedDataSource();
            return proxy(bean, call -> JoinedDataSource.invoke(
                pool, ((ProxyMethodInvocation) call).getProxy(), call.getMethod(), call.getArguments()));
        }
        if (Libraries.isA(bean, "org.springframework.transaction.PlatformTransactionManager")) {
            return proxy(bean, call -> SpringHooks.holdIfBegun(call.proceed()));
        }
        return SpringClients.withInterceptor(bean);
    }

    @Override
    public void afterSingletonsInstantiated() {
        for (String name : singletons.getSingletonNames()) {
            if (singletons.getSingleton(name) instanceof DataSource source) {
                requireJoined(name, source);
            }
        }
    }

    /** The proxy is a subclass where that is possible, so that the bean can still be injected by its class. */
    private static Object proxy(Object bean, MethodInterceptor interceptor) {
        if (Arrays.stream(bean.getClass().getMethods()).noneMatch(SpringBeans::escapesSubclass)) {
            try {
                return proxy(bean, interceptor, true);
            } catch (AopConfigException | LinkageError error) {
                Scope.LOG.log(System.Logger.Level.DEBUG, "Spring cannot subclass " + bean.getClass(), error);
            }
        }
        return proxy(bean, interceptor, false);
    }

    private static Object proxy(Object bean, MethodInterceptor interceptor, boolean subclass) {
        ProxyFactory factory = new ProxyFactory(bean);
        factory.setProxyTargetClass(subclass);
        factory.addAdvice(interceptor);
        return factory.getProxy();
    }

    private static boolean escapesSubclass(Method method) {
        return Modifier.isFinal(method.getModifiers()) && method.getDeclaringClass() != Object.class;
    }

    private static void requireJoined(String name, DataSource source) {
        if (!JoinedDataSource.isBehind(source)) {
            throw new IllegalStateException("Ccr cannot join the data source of the bean '" + name + "', so its work "
                + "would commit by itself. Give it a DataSource that is a bean of its own, or one from Ccr.join.");
        }
    }
}
