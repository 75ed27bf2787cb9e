# Sets up a cluster with TLS and a first user. A second run changes nothing.
#
#   ansible-playbook -i inventory.ini carillon.yml -e package=FILE.deb -e password_file=FILE
#
# This machine needs the program `carillon`. It keeps the certificate authority in certs/, beside
# this file. To add a node, add it to the inventory.
- name: Install and start the nodes
  hosts: carillon
  gather_facts: false
  become: true
  vars:
    certs: "{{ playbook_dir }}/certs"
    addresses: >-
      {{ groups.carillon | map('extract', hostvars, 'ansible_host')
         | map('regex_replace', '$', ':7480') | list }}
  tasks:
    - name: Create the certificate authority
      ansible.builtin.command:
        argv: [carillon, certs, init, --dir, "{{ certs }}", --if-not-exists]
      delegate_to: localhost
      become: false
      run_once: true
      register: authority
      changed_when: authority.stdout != ""

    - name: Issue the node's certificate
      ansible.builtin.command:
        argv: [carillon, certs, node, "{{ inventory_hostname }}", --dir, "{{ certs }}",
               --host, "{{ hostvars[inventory_hostname].ansible_host }}", --if-not-exists]
      delegate_to: localhost
      become: false
      register: issued
      changed_when: issued.stdout != ""

    - name: Copy the package
      ansible.builtin.copy: {src: "{{ package }}", dest: /var/cache/carillon.deb, mode: "0644"}

    - name: Install the package
      ansible.builtin.apt: {deb: /var/cache/carillon.deb}
      throttle: 1  # an upgrade restarts the node

    - name: Copy the certificates, which a running node reloads
      ansible.builtin.copy:
        src: "{{ certs }}/{{ inventory_hostname }}/"
        dest: /etc/carillon/certs/
        owner: carillon
        mode: "0600"
        directory_mode: "0700"

    - name: Write the configuration
      ansible.builtin.copy:
        dest: /etc/carillon/carillond.toml
        mode: "0644"
        validate: carillond --check-config --config %s
        content: |
          data = ['/var/lib/carillon']
          certs = '/etc/carillon/certs'
          name = '{{ inventory_hostname }}'
          rack = '{{ rack }}'
          listen = '{{ ansible_host }}:7480'
          http = '{{ ansible_host }}:7481'
          join = {{ addresses | to_json }}
          expected_nodes = {{ addresses | length }}
      register: configuration

    - name: Start the node
      ansible.builtin.systemd: {name: carillond, enabled: true, state: started}
      register: service

- name: Restart the running nodes whose configuration has changed, one at a time
  hosts: carillon
  gather_facts: false
  become: true
  serial: 1
  tasks:
    - name: Restart the node
      ansible.builtin.systemd: {name: carillond, state: restarted}
      when: configuration is changed and service is not changed

    - name: Wait until the node is ready
      ansible.builtin.uri:
        url: https://{{ ansible_host }}:7481/readyz
        ca_path: /etc/carillon/certs/ca.crt
        use_proxy: false
      register: readiness
      until: readiness.status == 200
      retries: 150
      delay: 2

- name: Configure the cluster
  hosts: localhost
  gather_facts: false
  environment:
    CARILLON_ENDPOINT: "{{ hostvars[groups.carillon | first].ansible_host }}:7480"
    CARILLON_CERTS: "{{ playbook_dir }}/certs/user-admin"
  tasks:
    - name: Create the first user
      ansible.builtin.command:
        argv: [carillon, user, create, admin, --password-file, "{{ password_file }}", --if-not-exists]
      register: user
      changed_when: user.stdout != ""

    - name: Give new nodes their partitions
      ansible.builtin.command: carillon ring resize {{ groups.carillon | length }} --grow-only --for 2h
      register: resize
      changed_when: "'committed' in resize.stdout"
