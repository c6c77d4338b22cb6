# The data of RedmineTests: a project, and a member who gets a mail for each new issue.
Redmine::DefaultData::Loader.load("en")
Setting.rest_api_enabled = "1"
User.find_by!(login: "admin").update!(must_change_passwd: false)
project = Project.create!(name: "Shop", identifier: "shop")
reader = User.create!(login: "reader", firstname: "A", lastname: "Reader", mail: "reader@example.org",
                      mail_notification: "all")
Member.create!(project: project, principal: reader, roles: [Role.givable.first])
