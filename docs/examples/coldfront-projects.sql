-- The projects of ColdFront 1.1, for "acquired project import --projects".
-- Each Slurm account becomes a project. A project without one is named after its id.
WITH accounts AS (
  SELECT DISTINCT a.project_id, LOWER(v.value) AS name
  FROM allocation_allocation a
  JOIN allocation_allocationattribute v ON v.allocation_id = a.id
  JOIN allocation_allocationattributetype t ON t.id = v.allocation_attribute_type_id
  WHERE t.name = 'slurm_account_name'
)
SELECT
  COALESCE(accounts.name, REPLACE('coldfront-N', 'N', CAST(p.id AS CHAR(10)))) AS project,
  u.username AS manager,
  s.name AS status,
  p.title,
  p.description
FROM project_project p
JOIN auth_user u ON u.id = p.pi_id
JOIN project_projectstatuschoice s ON s.id = p.status_id
LEFT JOIN accounts ON accounts.project_id = p.id
ORDER BY p.id, project;
