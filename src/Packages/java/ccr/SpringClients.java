package ccr;

import java.util.List;
import java.util.function.Consumer;

/** Makes CcrInterceptor the last interceptor of Spring's HTTP clients. RestClient exists from Spring 6.1 on. */
final class SpringClients {
    private static final String TEMPLATE = "org.springframework.web.client.RestTemplate";
    private static final String CLIENT = "org.springframework.web.client.RestClient", BUILDER = CLIENT + "$Builder";

    private SpringClients() {
    }

    /** Returns other beans unchanged. */
    @SuppressWarnings("unchecked")
    static Object withInterceptor(Object bean) {
        if (Libraries.isA(bean, TEMPLATE)) {
            addLast((List<Object>) Libraries.call(bean, TEMPLATE, "getInterceptors"));
        }
        if (Libraries.isA(bean, CLIENT)) {
            return build(Libraries.call(bean, CLIENT, "mutate"));
        }
        return !Libraries.isA(bean, BUILDER) ? bean : Proxies.of(bean, (proxy, method, arguments) -> {
            if (method.getName().equals("build")) {
                return build(Libraries.call(bean, BUILDER, "clone"));
            }
            Object result = Proxies.forward(bean, method, arguments);
            return result == bean ? proxy : withInterceptor(result);
        });
    }

    private static Object build(Object builder) {
        Libraries.call(builder, BUILDER, "requestInterceptors", (Consumer<List<Object>>) SpringClients::addLast);
        return Libraries.call(builder, BUILDER, "build");
    }

    private static void addLast(List<Object> interceptors) {
        interceptors.removeIf(one -> one instanceof CcrInterceptor);
        interceptors.add(new CcrInterceptor());
    }
}
