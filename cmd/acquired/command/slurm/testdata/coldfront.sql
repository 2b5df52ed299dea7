-- The columns of ColdFront that the queries read. The test adds the allocations.
CREATE TABLE auth_user (id, username, is_active);
INSERT INTO auth_user VALUES (0, 'ada', true), (1, 'bo', true), (2, 'cy', true), (3, 'di', true), (4, 'ed', true);

CREATE TABLE project_projectstatuschoice AS SELECT 1 AS id, 'Active' AS name UNION SELECT 2, 'Archived';
CREATE TABLE project_projectuserstatuschoice AS SELECT 1 AS id, 'Active' AS name;
CREATE TABLE project_projectuserrolechoice (id, name);
INSERT INTO project_projectuserrolechoice VALUES (0, 'User'), (1, 'Manager');
CREATE TABLE project_project AS SELECT id, id AS pi_id, 1 AS status_id, 'A lab' AS title, '' AS description FROM auth_user;
CREATE TABLE project_projectuser AS
  SELECT p.id AS project_id, u.id AS user_id, u.id IN (p.pi_id, 4) AS role_id, 1 AS status_id FROM project_project p, auth_user u;

CREATE TABLE resource_resourcetype (id, name);
INSERT INTO resource_resourcetype VALUES (1, 'Cluster'), (2, 'Cluster Partition'), (3, 'Storage'), (4, 'Cloud');
CREATE TABLE resource_resource (id, name, parent_resource_id, is_allocatable, resource_type_id);
INSERT INTO resource_resource VALUES (0, 'HPC', NULL, true, 1), (1, 'debug', 0, true, 2), (2, 'Scratch', 0, true, 3), (3, 'Tape', NULL, true, 3),
  (4, 'GPU', NULL, true, 1), (5, 'Cloud', NULL, true, 4);
CREATE TABLE resource_resourceattributetype AS SELECT 1 AS id, 'slurm_cluster' AS name;
CREATE TABLE resource_resourceattribute AS SELECT 0 AS resource_id, 1 AS resource_attribute_type_id, 'test' AS value UNION SELECT 4, 1, 'Second';

CREATE TABLE allocation_allocationuserstatuschoice (id, name);
INSERT INTO allocation_allocationuserstatuschoice VALUES (1, 'Active'), (2, 'Removed'), (3, 'Error'), (4, 'PendingEULA');
CREATE TABLE allocation_allocationattributetype AS SELECT 1 AS id, 'slurm_account_name' AS name UNION SELECT 2, 'Core Usage (Hours)';
CREATE TABLE allocation_allocationstatuschoice (id, name);
CREATE TABLE allocation_allocation (id, project_id, status_id, start_date, end_date);
CREATE TABLE allocation_allocation_resources (allocation_id, resource_id);
CREATE TABLE allocation_allocationuser (allocation_id, user_id, status_id);
CREATE TABLE allocation_allocationattribute (id, allocation_id, allocation_attribute_type_id, value);
CREATE TABLE allocation_allocationattributeusage (allocation_attribute_id, value);
