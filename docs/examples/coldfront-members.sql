-- The members of ColdFront 1.1, for "acquired project import --members".
WITH accounts AS (
  SELECT DISTINCT a.project_id, LOWER(v.value) AS name
  FROM allocation_allocation a
  JOIN allocation_allocationattribute v ON v.allocation_id = a.id
  JOIN allocation_allocationattributetype t ON t.id = v.allocation_attribute_type_id
  WHERE t.name = 'slurm_account_name'
)
SELECT
  COALESCE(accounts.name, REPLACE('coldfront-N', 'N', CAST(p.id AS CHAR(10)))) AS project,
  u.username,
  r.name AS role,
  CASE
    WHEN ps.name = 'Archived' THEN ps.name -- a newer project may have the same account
    WHEN NOT u.is_active THEN 'Inactive'
    ELSE s.name
  END AS status
FROM project_projectuser m
JOIN project_project p ON p.id = m.project_id
JOIN project_projectstatuschoice ps ON ps.id = p.status_id
JOIN auth_user u ON u.id = m.user_id
JOIN project_projectuserrolechoice r ON r.id = m.role_id
JOIN project_projectuserstatuschoice s ON s.id = m.status_id
LEFT JOIN accounts ON accounts.project_id = p.id
ORDER BY p.id, project, u.username;
