- name: Copy the package
  ansible.builtin.copy:
    src: "{{ acquired_package }}"
    dest: "{{ acquired_package_copy }}"
    mode: "0644"

- name: Install the Debian package
  ansible.builtin.apt:
    deb: "{{ acquired_package_copy }}"
  when: not acquired_is_rpm | bool and not ansible_check_mode

# The dnf module requires the system's own Python, and reports success if a newer version is installed.
# Like the apt module, rpm refuses to downgrade.
- name: Install the RPM
  when: acquired_is_rpm | bool and not ansible_check_mode
  block:
    - name: Check whether this version is installed
      ansible.builtin.shell: rpm --query "$(rpm --query --package {{ acquired_package_copy | quote }})"
      register: acquired_installed_rpm
      changed_when: false
      failed_when: false

    - name: Install or upgrade to this version
      ansible.builtin.command: rpm --upgrade {{ acquired_package_copy | quote }}
      changed_when: true
      when: acquired_installed_rpm.rc != 0
