package tidings.spring;

import java.io.IOException;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.boot.context.event.ApplicationStartedEvent;
import org.springframework.cloud.client.serviceregistry.ServiceRegistry;
import org.springframework.context.ApplicationContext;
import org.springframework.context.event.ContextClosedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;

/** Registers, publishes the readiness and drains, as Spring's events come. Child contexts send such events too. */
class InstanceLifecycle implements AutoCloseable {
    private static final Log LOG = LogFactory.getLog(InstanceLifecycle.class);
    /** `@EnableDiscoveryClient(autoRegister = false)` sets it too. */
    private static final String AUTO_REGISTRATION = "spring.cloud.service-registry.auto-registration.enabled";

    private final ApplicationContext context;
    private final TidingsProperties settings;
    private final MemberClient member;
    private final IncomingRequests requests;
    private final OwnStatus status;
    private final ActuatorHealth health;
    private volatile AgentRegistration registration;

    InstanceLifecycle(
            ApplicationContext context, TidingsProperties settings, MemberClient member, IncomingRequests requests) {
        this.context = context;
        this.settings = settings;
        this.member = member;
        this.requests = requests;
        status = new OwnStatus(member);
        health = new ActuatorHealth(context, settings.health(), status::setHealthy);
        if (member.isUnderRun()) {
            adoptInstanceOfRun();
        }
    }

    @EventListener
    void register(ApplicationStartedEvent event) {
        if (event.getApplicationContext() != context) {
            return;
        }
        for (String other : context.getBeanNamesForType(ServiceRegistry.class, false, false)) {
            LOG.warn("The starter of another registry is present beside that of tidings (" + other + "), so the"
                    + " application may be registered twice; remove it, or set tidings.enabled=false");
        }
        if (!member.isUnderRun() && wantsRegistration()) {
            InstanceFields.of(settings, context.getEnvironment())
                    .ifPresent(fields -> registration = new AgentRegistration(member, fields, status));
        }
    }

    @EventListener
    void followReadiness(AvailabilityChangeEvent<ReadinessState> event) {
        if (!(event.getSource() instanceof ApplicationContext source) || source == context) {
            boolean isReady = event.getState() == ReadinessState.ACCEPTING_TRAFFIC;
            status.setReady(isReady);
            health.setReady(isReady);
        }
    }

    /** Runs before Spring stops anything that a request may need. */
    @EventListener
    @Order(Ordered.HIGHEST_PRECEDENCE)
    void drain(ContextClosedEvent event) {
        if (event.getApplicationContext() != context || !status.hasInstance()) {
            return;
        }
        LOG.info("tidings drains the application");
        health.setReady(false);
        requests.beginDrain();
        status.beginDrain();
        // A caller that asks an agent confirms nothing itself, and may have picked this instance just now.
        Threads.sleep(settings.instance().drainDelay());
        // `tidings run` waits for the confirmations before it passes a signal on.
        if (registration != null) {
            registration.stopReconnecting();
            status.finishDrain();
        }
        requests.waitUntilIdle();
    }

    @Override
    public void close() throws IOException {
        health.close();
        status.close();
        if (registration != null) {
            registration.close();
        }
    }

    private boolean wantsRegistration() {
        return settings.register() && context.getEnvironment().getProperty(AUTO_REGISTRATION, Boolean.class, true);
    }

    /** This precedes the opening of the port, which would make the instance healthy before the application is ready. */
    private void adoptInstanceOfRun() {
        String id = context.getEnvironment().getProperty("TIDINGS_INSTANCE_ID");
        if (id == null) {
            LOG.info("tidings registers nothing; to get calls, start with `tidings run SERVICE:PORT -- ...`");
            return;
        }
        status.registered(id, null);
        if (!wantsRegistration() || settings.describesInstance()) {
            LOG.warn("tidings.register, " + AUTO_REGISTRATION + ", tidings.namespace and tidings.instance do not"
                    + " change " + id + "; state its fields on the command line, such as"
                    + " `tidings run name=web,addr=:8080,namespace=test`");
        }
    }
}
