package ccr;

import org.springframework.beans.factory.config.BeanDefinition;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.ImportBeanDefinitionRegistrar;
import org.springframework.core.type.AnnotationMetadata;

/** Joins a Spring application. Spring Boot finds this class by itself, and other applications import it. */
@Import(CcrConfiguration.Registrar.class)
public final class CcrConfiguration {
    static final class Registrar implements ImportBeanDefinitionRegistrar {
        @Override
        public void registerBeanDefinitions(AnnotationMetadata importer, BeanDefinitionRegistry registry) {
            Drivers.check();
            register(registry, "ccrSpringBeans", SpringBeans.class);
            if (Libraries.has("jakarta.servlet.Filter")) {
                register(registry, "ccrJakartaFilter", JakartaFilter.class);
            }
            if (Libraries.has("javax.servlet.Filter")) {
                register(registry, "ccrJavaxFilter", JavaxFilter.class);
            }
        }

        private static void register(BeanDefinitionRegistry registry, String name, Class<?> type) {
            if (!registry.containsBeanDefinition(name)) {
                RootBeanDefinition definition = new RootBeanDefinition(type);
                definition.setRole(BeanDefinition.ROLE_INFRASTRUCTURE);
                registry.registerBeanDefinition(name, definition);
            }
        }
    }
}
