# Uses a cluster with Ansible's Consul modules, unmodified. Usage: ansible-playbook -i localhost, -e agent=PORT -e
# reader=PORT ansible.yml. Registers at one agent and reads at another, as services do. Ends at the first task with an
# unexpected result.
- hosts: localhost
  connection: local
  gather_facts: false
  vars:
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  module_defaults:
    community.general.consul_agent_service: {host: 127.0.0.1, port: "{{ agent }}"}
    community.general.consul_agent_check: {host: 127.0.0.1, port: "{{ agent }}"}
    community.general.consul: {host: 127.0.0.1, port: "{{ agent }}"}
    community.general.consul_kv: {host: 127.0.0.1, port: "{{ agent }}"}
    community.general.consul_session: {host: 127.0.0.1, port: "{{ agent }}"}
  tasks:
    - name: "consul_agent_service: register"
      community.general.consul_agent_service: &web
        name: ansible-web
        address: 127.0.0.1
        service_port: 8080
        tags: [v1]
        meta: {owner: ansible}
      register: done
      failed_when: not done.changed or done.service.Port != 8080
    - name: "consul_agent_service: the same again changes nothing"
      community.general.consul_agent_service: *web
      register: done
      failed_when: done.changed
    - name: "consul_agent_service: another tag is a change"
      community.general.consul_agent_service: {name: ansible-web, address: 127.0.0.1, service_port: 8080, tags: [v2]}
      register: done
      failed_when: not done.changed or done.service.Tags != ["v2"]
    - name: "seen by another member"
      ansible.builtin.uri: &read
        url: "http://127.0.0.1:{{ reader }}/v1/health/service/ansible-web?passing=true"
      register: seen
      until: seen.json | length == 1 and seen.json[0].Service.Tags == ["v2"]
      retries: 50
      delay: 0.1

    - name: "consul_agent_check: register"
      community.general.consul_agent_check: {name: ansible-beat, id: ansible-beat, ttl: 30s, service_id: ansible-web}
      register: done
      failed_when: not done.changed
    - name: "another member sees a check without a report as critical"
      ansible.builtin.uri: *read
      register: seen
      until: seen.json | length == 0
      retries: 50
      delay: 0.1
    - name: "consul_agent_check: deregister"
      community.general.consul_agent_check: {id: ansible-beat, state: absent}
      register: done
      failed_when: not done.changed
    - name: "consul_agent_service: deregister"
      community.general.consul_agent_service: {id: ansible-web, state: absent}
      register: done
      failed_when: not done.changed
    - name: "consul_agent_service: a missing service is not deregistered again"
      community.general.consul_agent_service: {id: ansible-web, state: absent}
      register: done
      failed_when: done.changed

    - name: "consul: register with a check"
      community.general.consul:
        service_name: ansible-db
        service_address: 127.0.0.1
        service_port: 5432
        tags: [primary]
        tcp: "127.0.0.1:{{ agent }}"
        interval: 1s
      register: done
      failed_when: not done.changed
    - name: "its check runs, and another member sees it pass"
      ansible.builtin.uri:
        url: "http://127.0.0.1:{{ reader }}/v1/health/service/ansible-db?passing=true"
      register: seen
      until: seen.json | length == 1
      retries: 50
      delay: 0.1
    - name: "consul: deregister"
      community.general.consul: {service_id: ansible-db, state: absent}
      register: done
      failed_when: not done.changed

    - name: "consul_kv: refused with a reason"
      community.general.consul_kv: {key: x, value: y}
      register: done
      failed_when: not done.failed or "no store that all can write" not in done | string
    - name: "consul_session: refused with a reason"
      community.general.consul_session: {name: x}
      register: done
      failed_when: not done.failed or "session" not in done | string
