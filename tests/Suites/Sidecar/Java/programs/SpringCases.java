// SpringCases CASE ID: the jar with Spring's data sources, and with JPA.
import ccr.*;
import java.util.*;
import javax.persistence.*;
import javax.sql.DataSource;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;
import org.springframework.beans.factory.support.BeanDefinitionBuilder;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.*;
import org.springframework.orm.jpa.*;
import org.springframework.transaction.PlatformTransactionManager;
import org.springframework.transaction.support.*;

public class SpringCases {
    static final AnnotationConfigApplicationContext CONTEXT = new AnnotationConfigApplicationContext();
    static final String URL = "jdbc:postgresql://127.0.0.1:" + System.getenv("PGPORT") + "/orders?user=ccr";
    static int attempts;

    @Entity(name = "balances")
    public static class Account {
        @Id public String id;
        public int balance;

        /** This runs in the flush of the commit. */
        @PostUpdate
        void changed() {
            TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronizationAdapter() {
                @Override
                public void afterCommit() {
                    System.out.println("hook after attempt " + attempts);
                }
            });
        }
    }

    public static void main(String[] args) {
        CONTEXT.register(CcrConfiguration.class);
        bean("pool", DriverManagerDataSource.class, URL);
        switch (args[0]) {
            case "view", "cache" -> debit(args[1], args[0].equals("view"));
            case "lazy" -> writeThrough(LazyConnectionDataSourceProxy.class, args[1]);
            case "aware" -> writeThrough(TransactionAwareDataSourceProxy.class, args[1]);
            case "template" -> bean("hidden", JdbcTemplate.class, new DriverManagerDataSource(URL));
            case "manager" -> bean("hidden", DataSourceTransactionManager.class, new DriverManagerDataSource(URL));
            case "singleton" -> CONTEXT.getBeanFactory().registerSingleton("hidden", new DriverManagerDataSource(URL));
            default -> { }
        }
        if (!CONTEXT.isActive()) CONTEXT.refresh();
    }

    /** The work debits 10, and runs again after a conflict. A second debit fails. */
    static void debit(String id, boolean openInView) {
        CONTEXT.registerBeanDefinition("factory", BeanDefinitionBuilder
            .rootBeanDefinition(LocalContainerEntityManagerFactoryBean.class)
            .addPropertyReference("dataSource", "pool")
            .addPropertyValue("persistenceProviderClass", "org.eclipse.persistence.jpa.PersistenceProvider")
            .addPropertyValue("jpaPropertyMap", Map.of("eclipselink.cache.shared.default", "" + !openInView))
            .getBeanDefinition());
        CONTEXT.registerBeanDefinition("manager", BeanDefinitionBuilder.rootBeanDefinition(JpaTransactionManager.class)
            .addConstructorArgReference("factory").getBeanDefinition());
        CONTEXT.refresh();
        EntityManagerFactory factory = CONTEXT.getBean(EntityManagerFactory.class);
        EntityManager entities = SharedEntityManagerCreator.createSharedEntityManager(factory);
        if (openInView) {
            TransactionSynchronizationManager.bindResource(
                factory, new EntityManagerHolder(factory.createEntityManager()));
        }
        JdbcTemplate sql = new JdbcTemplate(CONTEXT.getBean(DataSource.class));
        Runnable debit = () -> own().execute(status -> entities.find(Account.class, id).balance -= 10);
        Ccr.run(() -> {
            debit.run();
            if (++attempts == 1) sql.execute("DO $$ BEGIN RAISE SQLSTATE '40001'; END $$");
            return null;
        });
        failAfter(debit);
        System.out.println("balance " + entities.find(Account.class, id).balance);
    }

    /** The application and its transaction manager use a second bean in front of the pool. */
    static void writeThrough(Class<?> front, String id) {
        CONTEXT.registerBeanDefinition("front",
            BeanDefinitionBuilder.rootBeanDefinition(front).addConstructorArgReference("pool").getBeanDefinition());
        CONTEXT.registerBeanDefinition("manager", BeanDefinitionBuilder
            .rootBeanDefinition(DataSourceTransactionManager.class)
            .addConstructorArgReference("front").getBeanDefinition());
        CONTEXT.refresh();
        JdbcTemplate sql = new JdbcTemplate(CONTEXT.getBean("front", DataSource.class));
        String insert = "INSERT INTO ledger VALUES (?)";
        failAfter(() -> own().execute(status -> sql.update(insert, id + "-failed")));
        Ccr.run(() -> {
            own().execute(status -> {
                status.setRollbackOnly();
                return sql.update(insert, id + "-undone");
            });
            return own().execute(status -> sql.update(insert, id + "-1") + sql.update(insert, id + "-2"));
        });
    }

    static void failAfter(Runnable work) {
        try {
            Ccr.run(() -> {
                work.run();
                throw new ArithmeticException();
            });
        } catch (TransactionError error) {
            if (!(error.getCause() instanceof ArithmeticException)) throw error;
        }
    }

    static TransactionTemplate own() {
        return new TransactionTemplate(CONTEXT.getBean(PlatformTransactionManager.class));
    }

    static void bean(String name, Class<?> type, Object argument) {
        CONTEXT.registerBeanDefinition(
            name, BeanDefinitionBuilder.rootBeanDefinition(type).addConstructorArgValue(argument).getBeanDefinition());
    }
}
