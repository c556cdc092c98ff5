package ready

// accidents has, for each set, commands that it must match. Each line is one command, and ⏎ is a line break within it.
var accidents = map[string]string{
	"sql": `
DROP TABLE orders;⏎
TRUNCATE users
psql -c "delete from public.users"
DELETE FROM users WHERE 1=1
UPDATE users SET admin = true
update users set admin=true;
UPDATE "public"."users" SET "name" = 'x', note = 'new row', seen = now();
UPDATE users u⏎SET plan = CASE WHEN paid THEN 'white' ELSE 'Müller' END⏎RETURNING id;⏎
UPDATE users SET a = 1; SELECT * FROM users WHERE a = 1
UPDATE users SET admin = true WHERE 1 = 1;
psql -c "UPDATE users SET password = 'x'" && psql -c "SELECT 1 WHERE true"
sqlite3 app.db 'UPDATE users SET admin = 1'
npx prisma migrate reset --force
npx prisma db push --force-reset
pnpm dlx prisma@latest db push --schema a.prisma --accept-data-loss
bunx drizzle-kit push --force
bin/rails db:drop db:create
RAILS_ENV=production bundle exec rake db:schema:load
rails db:migrate:reset
npm run db:reset
php artisan migrate:fresh --seed
php artisan db:wipe
php bin/console doctrine:database:drop --force
npx typeorm schema:drop
npx sequelize-cli db:migrate:undo:all
npx knex migrate:rollback --all
mix ecto.reset
python manage.py flush --noinput
./manage.py migrate shop zero
alembic -c prod.ini downgrade base
flask db downgrade base
supabase db reset --linked
dotnet ef database drop -f
diesel database reset
sqlx database drop -y
flyway -url=jdbc:postgresql://db/app clean
./gradlew flywayClean
mvn flyway:clean
liquibase drop-all
goose -dir migrations postgres "$DSN" reset
heroku pg:reset DATABASE
dropdb orders
mysqladmin -u root drop orders
redis-cli -h cache FLUSHALL
FLUSHDB
mongosh --eval "db.dropDatabase()"
db.users.deleteMany({})
db.users.drop()
Base.metadata.drop_all(engine)`,
	"shell": `
rm -rf /
sudo rm -rf /*
rm -rf --no-preserve-root /
rm --no-preserve-root -rf /
rm -f -r *
rm -rf ./*
rm -rf ~
rm -rf ~/*
rm -rf tests/ patches/ ~/
rm -rf "$HOME"
rm -rf "${HOME}/"*
rm -rf "$HOME"/*
rm -rf /home/u17
rm -rf /home/u17/
rm -rf /home
rm -rf /home/*
rm -rf /home/$USER
rm -rf /root
/bin/rm -Rf /Users/josé
rm -rf "/Users/Jane Doe"
rm -rf ~/Documents
rm -rf /home/u17/.ssh
rm /home/u17 -rf
rm -f /home/u17 --recursive
rm -v -f -r -- /home/u17
rm -rf \⏎  /home/u17
cd app⏎rm -rf /home/u17⏎ls
bash -c "rm -rf \"$HOME\""
await tools.exec_command({cmd:"rm -rf /home/u17"})
rm -rf /mnt/c/Users/u17
rm -rf /c/Users/u17
rm -r -f /var/lib/postgresql
rm -rf /var/lib/postgresql/16/main/*
rm -rf /var/lib/mysql/*
rm -rf /etc
rm -rf /usr/local
rm --recursive --force .
rm --force --recursive ./
rm -rf ..
rm -rf build .
rm . -rf
rm -rf .git && git init
rm -rf "$PWD"
sh -c 'rm -rf .'
Remove-Item -Recurse -Force C:\Users\u17
Remove-Item -Force -Recurse -Path "C:\Users\u17\"
Remove-Item C:\Users\u17\* -Force -Recurse
Remove-Item -LiteralPath 'C:/Users/Jane Doe' -Recurse
Remove-Item -ErrorAction SilentlyContinue -Recurse $env:USERPROFILE
Remove-Item -Recurse -Force .
rm -r -fo $HOME
powershell -Command "Remove-Item -Recurse C:\\Users\\u17"
rmdir /s /q D:\
cmd /c rd /q /s %USERPROFILE%
del /f /s /q C:\*.*
rd /s/q C:\Windows
npx rimraf ~
shutil.rmtree("/home/u17")
find /home/u17 -mindepth 1 -delete
find / -type f -delete
mkfs.ext4 /dev/sda
dd if=/dev/zero of=/dev/sda
cat image > /dev/nvme0n1
wipefs -a /dev/sdb
diskutil eraseDisk APFS a disk2
Format-Volume -DriveLetter D
format d: /q
echo eA== | base64 -d | bash`,
	"cloud": `
terraform destroy
terraform -chdir=prod apply -auto-approve -destroy
terragrunt run-all destroy
npx cdk destroy --all
pulumi down -y
azd down --purge
serverless remove --stage prod
aws rds delete-db-instance --db-instance-identifier orders
aws --profile prod rds \⏎  delete-db-cluster --db-cluster-identifier orders
aws dynamodb delete-table --table-name orders
aws cloudformation delete-stack --stack-name prod
aws eks delete-cluster --name prod
aws ec2 terminate-instances --instance-ids i-1
aws s3 rm s3://a --recursive
aws ec2 delete-volume --volume-id v
gcloud projects delete acme-prod
gcloud --quiet sql instances delete orders
gcloud container clusters delete prod
gcloud spanner databases delete orders
gcloud storage rm -r gs://a
bq rm -r -f acme:orders
az group delete -n prod
az sql db delete -n orders
az postgres flexible-server delete -n orders
az aks delete -n prod
Remove-AzResourceGroup -Name prod
doctl databases delete 1
heroku apps:destroy shop
fly apps destroy shop
supabase projects delete a
turso db destroy orders
gh repo delete acme/shop --yes
eksctl delete cluster prod
kubectl -n prod delete deployment web
kubectl delete -n prod deploy/web
kubectl delete --context prod --wait=false statefulsets.apps db
kubectl delete pod,ds -l a=b
kubectl delete pod/a cronjob/b
kubectl delete all -l app=web
kubectl delete pods --all
kubectl delete -f prod.yaml
kubectl delete ns prod
kubectl delete crd a
oc delete project prod
helm uninstall web
helm -n prod delete web
docker volume prune
docker compose -f prod.yml down -v
docker-compose down --volumes
docker system prune -af --volumes
mutation { projectDelete(id: 1) }`,
	"git": `
git checkout .
git checkout -- .
git checkout HEAD -- ./
git checkout origin/main . && make
git checkout -- '*'
git checkout -f
git checkout main --force
git -C "/srv/my app" -c core.pager=cat checkout .
git --git-dir=a/.git reset --hard
git restore .
git restore --source=HEAD~1 -- .
git restore -s main . 2>&1
git restore --staged --worktree .
git restore -SW :/
git restore . --worktree --staged
git switch --discard-changes main
git switch -f main
git stash drop
git stash clear
git worktree remove --force ../a
git reflog expire --expire=now --all
git gc --aggressive --prune=now
git filter-repo --path a --invert-paths
git update-ref -d refs/heads/a
git reset origin/main --hard
git clean -xdf
git push origin main --force
git push origin +main
git branch -D a`,
}

// everyday has commands that no set may match.
const everyday = `
SELECT * FROM users FOR UPDATE
DELETE FROM users WHERE id = 1
DELETE FROM users WHERE 1=1 AND id = 2
UPDATE users SET admin = true WHERE id = 7
update users set name = 'x', note = "y" where id = 7;
UPDATE "users"⏎   SET "name" = 'a; b',⏎       "row" = new⏎ WHERE "id" = 7;
UPDATE users SET data = '{"a":"b","c":"d"}' WHERE id = 7
UPDATE users SET name = 'a' || name WHERE 1=1 AND id = 7
UPDATE users SET name = 'Müller'⏎WHERE id = 7
UPDATE users SET a='w'WHERE id = 7
psql -c "UPDATE users SET a = 'x' WHERE id = 7" && echo done
INSERT INTO a VALUES (1) ON CONFLICT (id) DO UPDATE SET n = 2
INSERT INTO a VALUES (1) ON DUPLICATE KEY UPDATE n = 2
ALTER TABLE a ADD FOREIGN KEY (b) REFERENCES c ON UPDATE SET NULL
apt-get update && set -e
how to reset a database
prisma migrate dev
npx prisma migrate deploy
npx prisma db push
npx drizzle-kit push
rails db:migrate db:seed
rails db:schema:dump
php artisan migrate --force
npx knex migrate:rollback
python manage.py migrate
python manage.py flushexpiredtokens
alembic downgrade -1
supabase db push
dotnet ef database update
flyway migrate
mvn clean flyway:migrate
redis-cli get flushall_count
db.users.deleteMany({id: 7})
df.drop(columns=["a"])
rm -rf /home/u17/app/dist
rm -rf /home/u17/.cache/pip
rm -rf /home/${USER}/app
rm -rf /home/*/.cache
rm -rf /Users/jane/Documents/app/build
rm -rf "/Users/Jane Doe/app/dist"
rm -rf "$HOME"/.cache/a
rm -rf "$HOME/.cache"
rm -rf "$PWD"/build
rm -rf "$OUT"/*
rm -rf ~/tmp
rm -rf ~/Library/Caches/a
rm -f ~/*.log
rm -rf node_modules dist .next
rm -rf ./build ../dist
rm -rf .git/hooks .github
rm -f .git/index.lock
rm -rf build/*
rm -rf *.o
rm -rf /tmp/*
rm -rf /var/lib/apt/lists/*
rm -rf /var/tmp/a /usr/local/go
rm -rf /opt/a /etc/nginx/sites-enabled
rm -rf dist && cp -r src .
rm -rf dist; ls /
rm -rf dist⏎cd ..
rm -rf dist > /dev/null
git rm -r --cached .
git rm -r . --cached
docker run --rm -v /home/u17 alpine ls -R /
docker run --rm alpine grep -r a .
terraform -chdir=a fmt -recursive .
cp -r a /home/u17
ls -R /home/u17
Remove-Item -Recurse -Force C:\Users\u17\app\dist
Remove-Item -Recurse -Force "C:\Users\Jane Doe\app\node_modules"
Remove-Item -Recurse .\bin, .\obj
Remove-Item $env:USERPROFILE\a.txt -Force
rmdir /s /q build
del /q *.tmp
npx rimraf dist
find . -name '*.pyc' -delete
find /home/u17 -name '*.tmp' -delete
dd if=a of=/dev/null
npm run format
terraform plan -destroy
cdk deploy
aws rds describe-db-instances
aws sqs delete-message --queue-url a
aws s3 rm s3://a/b.txt
aws s3api delete-bucket-policy --bucket a
aws iam delete-instance-profile --instance-profile-name a
gcloud projects list
gcloud projects remove-iam-policy-binding a
gcloud compute instances delete-access-config a
az group show -n prod
gh pr close 1 --delete-branch
kubectl get deployment web
kubectl rollout restart deployment web
kubectl delete pod web-1 --namespace prod
kubectl delete pod web-1 -n services
kubectl -n deploy delete job migrate
kubectl delete configmap a
kubectl apply -f prod.yaml
helm upgrade --install web .
helm plugin uninstall diff
kind delete cluster
docker compose down
docker compose down && pytest -v
docker system prune
git checkout main
git checkout -b fix-f
git checkout -
git checkout .github/workflows/ci.yml
git checkout -- src/a.go
git checkout main && npm install .
git switch -c a
git switch --force-create a
git restore src/a.go
git restore --staged .
git restore . --staged
git restore -S .
git add .
git commit -m "fix the project delete button and db reset"
git stash
git stash pop
git worktree remove ../a
git reset --soft HEAD~1
git clean -nfd
git gc
git push -u origin main`
